// Package stored reads and writes the fields that the ops and the snapshots of all tables of the metadata are made of.
package stored
