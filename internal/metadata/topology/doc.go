// Package topology is the metadata's table of nodes, and of the recorded and wanted members of each consensus group. Every
// member is on a node of the table, and no member id is given out twice. The table is empty below schema.Level4.
package topology
