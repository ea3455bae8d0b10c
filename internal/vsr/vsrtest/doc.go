// Package vsrtest runs whole groups of the consensus core in memory. Each replica has a log
// and a state record that behave like a disk in a crash. The network delivers a message only
// on command.
//
//   - Scripts (testdata/*.txt) are a list of commands and the expected trace. script.go lists
//     the commands; a new case needs no Go.
//   - Random schedules (random_test.go) play the same cluster from seeds.
//   - check.go lists what must never happen. The cluster checks it at every step of both.
package vsrtest
