package cipher

// Peek decrypts the start of encrypted bytes whose rest is corrupt. prefix holds HeadSize bytes and
// some ciphertext. The result is not authenticated: the caller must verify it by other means.
func (v *Vault) Peek(prefix []byte) ([]byte, error) {
	b := append(make([]byte, 0, len(prefix)+tagSize), prefix...)
	err := v.Reencrypt(b[:cap(b)], 0) // GCM is a stream cipher: to encrypt twice is to decrypt
	return b[HeadSize:], err
}

// Reencrypt is EncryptInPlace with the key and nonce that b starts with. It reconstructs encrypted
// bytes that became corrupt. A nonce must never encrypt two different plaintexts, so the caller may
// store the result only after a checksum has shown that it equals the original.
func (v *Vault) Reencrypt(b []byte, kind Kind, numbers ...uint64) error {
	k, err := v.ring.find(ID(b[:idSize]))
	if err != nil {
		return err
	}
	nonce, text := [nonceSize]byte(b[idSize:]), b[HeadSize:]
	k.mustAEAD(&nonce).Seal(text[:0], nonce[12:], text[:len(text)-tagSize], v.additionalData(kind, numbers))
	return nil
}
