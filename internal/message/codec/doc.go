// Package codec encodes and decodes the values that galgo's log and its client protocols have in
// common: numbers, strings, identifiers, permissions, options and the user headers of messages.
// Every integer is little-endian.
//
// These encodings are stored in logs and snapshots, so they must never change. A protocol that
// needs another layout has its own functions.
package codec
