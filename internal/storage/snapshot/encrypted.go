package snapshot

import (
	"errors"
	"fmt"

	"galgo/internal/storage/cipher"
)

// encryptSections encrypts each section separately. A section that is moved to another index, group
// or op fails to decrypt.
func encryptSections(vault *cipher.Vault, h Header, sections []Section) []Section {
	encrypted := make([]Section, len(sections))
	for i := range sections {
		s := &sections[i]
		plain := make([]byte, cipher.HeadSize, cipher.Overhead+s.Size())
		for _, piece := range s.Data {
			plain = append(plain, piece...)
		}
		plain = plain[:cap(plain)]
		vault.EncryptInPlace(plain, cipher.KindSection, sectionNumbers(h, i, s)...)
		encrypted[i] = Section{Kind: s.Kind, Version: s.Version, Data: [][]byte{plain}}
	}
	return encrypted
}

// sectionNumbers returns the additional data that an encrypted section is bound to.
func sectionNumbers(h Header, i int, s *Section) []uint64 {
	return []uint64{h.Group, h.Op, uint64(i), uint64(s.Kind), uint64(s.Version)}
}

// Open decrypts the sections of a verified file. With a vault it rejects an unencrypted file. The
// error is a *DecryptError.
func (s *Snapshot) Open(vault *cipher.Vault) error {
	if !s.encrypted {
		if vault != nil {
			return &DecryptError{Name: s.Name, Part: "file", Err: cipher.ErrNotEncrypted}
		}
		return nil
	}
	sections := make([]Section, len(s.Sections))
	for i := range s.Sections {
		sec := &s.Sections[i]
		plain, err := vault.Decrypt(nil, sec.Data[0], cipher.KindSection, sectionNumbers(s.Header, i, sec)...)
		if err != nil {
			return &DecryptError{Name: s.Name, Part: sectionName(uint32(i), sec.Kind), Err: err}
		}
		sections[i] = Section{Kind: sec.Kind, Version: sec.Version, Data: [][]byte{plain[:len(plain):len(plain)]}}
	}
	s.Sections, s.encrypted = sections, false
	return nil
}

// Key returns the id of the key that a file from Decode is encrypted with. It is zero if the file
// is unencrypted or has no sections.
func (s *Snapshot) Key() (id cipher.ID) {
	if s.encrypted && len(s.Sections) > 0 {
		id, _ = cipher.IDOf(s.Sections[0].Data[0])
	}
	return id
}

// DecryptError means that a file is intact but cannot be decrypted. It wraps the cipher's error.
type DecryptError struct {
	Name string // of the file
	Part string // which section, or "file"
	Err  error
}

// Error names file, part, cause and the next step.
func (e *DecryptError) Error() string {
	next := stepRestore
	switch {
	case errors.Is(e.Err, cipher.ErrKeyMissing):
		next = "set system.encryption.enabled to true, and the key that encrypted the data"
	case errors.Is(e.Err, cipher.ErrKeyUnknown):
		next = "add that key to system.encryption.older_keys"
	}
	return fmt.Sprintf("snapshot: %s: %s: %v; %s", e.Name, e.Part, e.Err, next)
}

// Unwrap returns the cipher's error.
func (e *DecryptError) Unwrap() error { return e.Err }
