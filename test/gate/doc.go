// Package gate tests how .ci/run chooses, records and resumes its checks. It runs the script in a small repository, with
// checks that do nothing.
package gate
