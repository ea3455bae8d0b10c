package cipher

// Peek decrypts the beginning of sealed bytes whose rest is damaged: prefix has HeadSize bytes, and
// some ciphertext. Nothing authenticates the result. The caller has to verify it by other means.
func (v *Vault) Peek(prefix []byte) ([]byte, error) {
	b := append(make([]byte, 0, len(prefix)+tagSize), prefix...)
	err := v.Reencrypt(b[:cap(b)], 0) // GCM is a stream cipher: to encrypt twice is to decrypt
	return b[HeadSize:], err
}

// Reencrypt is EncryptInPlace with the key and the nonce that b begins with, to make sealed bytes again that
// were damaged. A nonce must never seal two texts: the caller may store the result only after it has
// found it equal to what was there, by a checksum.
func (v *Vault) Reencrypt(b []byte, kind Kind, numbers ...uint64) error {
	k, err := v.ring.find(ID(b[:idSize]))
	if err != nil {
		return err
	}
	nonce, text := [nonceSize]byte(b[idSize:]), b[HeadSize:]
	k.mustAEAD(&nonce).Seal(text[:0], nonce[12:], text[:len(text)-tagSize], v.additionalData(kind, numbers))
	return nil
}
