package testenv

import "math/rand/v2"

// Noise returns n letters that a node cannot compress, for tests in which the size on the disk matters. Each result is another.
func Noise(n int) []byte { return NoiseOf(rand.Uint64(), n) }

// NoiseOf is Noise with the same result for the same seed.
func NoiseOf(seed uint64, n int) []byte {
	const alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyzABCDEFGHIJKL"
	b, source := make([]byte, n), rand.NewPCG(seed, 0)
	var bits uint64
	for i := range b {
		if i%10 == 0 {
			bits = source.Uint64()
		}
		b[i], bits = alphabet[bits%64], bits/64
	}
	return b
}
