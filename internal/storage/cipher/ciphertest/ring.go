// Package ciphertest has keys for tests. Their ciphertext is the same in every run.
package ciphertest

import (
	"bytes"
	"math/rand/v2"

	"galgo/internal/storage/cipher"
)

// Ring makes a ring with one key for each byte, the current one first. Its nonces are the
// same in every run: never use it for anything that has to stay secret.
func Ring(fills ...byte) *cipher.Ring {
	var keys []*cipher.Key
	for _, f := range fills {
		k, err := cipher.NewKey(bytes.Repeat([]byte{f}, cipher.KeySize))
		if err != nil {
			panic(err)
		}
		keys = append(keys, k)
	}
	rng := rand.New(rand.NewPCG(uint64(fills[0]), 1))
	return cipher.NewRing(keys[0], keys[1:]...).WithNonces(func(b []byte) {
		for i := range b {
			b[i] = byte(rng.Uint32())
		}
	})
}
