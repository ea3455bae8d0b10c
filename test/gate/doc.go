// Package gate tests how .ci/run chooses, records and resumes its parts, and what it installs for them. It runs the script
// in a small directory, with parts and installers that do nothing.
package gate
