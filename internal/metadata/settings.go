package metadata

import (
	"fmt"

	"galgo"
	"galgo/internal/metadata/stored"
)

// Bootstrap is the body of schema.OperationBootstrap.
//
//	off  size   field
//	  0     1   version       1
//	  1     4   clients_max   2..65536
//	  5     4   tokens_max    0..65536
//	  9     1   username      length, 3..50
//	 10     n   username      UTF-8
//	10+n    2   password      length of the hash, 1..512
//	12+n    m   password      encoded argon2id hash
type Bootstrap struct {
	Username     string
	PasswordHash string // encoded; made by the proposer, since it needs a random salt
	Settings     Settings
}

// Encode returns the body. It returns an error that names the field if a value is
// out of its bounds.
func (o Bootstrap) Encode() ([]byte, error) {
	if n := len(o.Username); n < UsernameMin || n > UsernameMax {
		return nil, fmt.Errorf("metadata: name of the root user has %d bytes, want %d..%d", n, UsernameMin, UsernameMax)
	}
	if err := galgo.ValidateName(o.Username); err != nil {
		return nil, fmt.Errorf("metadata: name of the root user: %w", err)
	}
	if n := len(o.PasswordHash); n < 1 || n > PasswordHashMax {
		return nil, fmt.Errorf("metadata: password hash of the root user has %d bytes, want 1..%d", n, PasswordHashMax)
	}
	if err := o.Settings.Validate(); err != nil {
		return nil, err
	}
	b := o.Settings.append([]byte{stored.BodyVersion})
	b = stored.AppendName(b, o.Username)
	return appendHash(b, o.PasswordHash), nil
}

// DecodeBootstrap reads the body of schema.OperationBootstrap.
func DecodeBootstrap(body []byte) (Bootstrap, error) {
	r := stored.NewReader("bootstrap body", body)
	r.Version(stored.BodyVersion)
	o := Bootstrap{Settings: readSettings(r)}
	o.Username = r.Name(UsernameMin, UsernameMax)
	o.PasswordHash = readPasswordHash(r)
	return o, r.End()
}

// Configure is the body of schema.OperationConfigure.
//
//	off  size   field
//	  0     1   version       1
//	  1     4   clients_max   2..65536
//	  5     4   tokens_max    0..65536
type Configure struct {
	Settings Settings
}

// Encode returns the body, or an error that names the setting out of its bounds.
func (o Configure) Encode() ([]byte, error) {
	if err := o.Settings.Validate(); err != nil {
		return nil, err
	}
	return o.Settings.append([]byte{stored.BodyVersion}), nil
}

// DecodeConfigure reads the body of schema.OperationConfigure.
func DecodeConfigure(body []byte) (Configure, error) {
	r := stored.NewReader("configure body", body)
	r.Version(stored.BodyVersion)
	o := Configure{Settings: readSettings(r)}
	return o, r.End()
}

// Validate returns an error that names the setting out of its bounds.
func (s Settings) Validate() error {
	if s.ClientsMax < ClientsMin || s.ClientsMax > ClientsMax {
		return fmt.Errorf("metadata: clients_table_max is %d, want %d..%d", s.ClientsMax, ClientsMin, ClientsMax)
	}
	if s.TokensMax > TokensMax {
		return fmt.Errorf("metadata: max_tokens_per_user is %d, want 0..%d", s.TokensMax, TokensMax)
	}
	return nil
}

func (s Settings) append(b []byte) []byte {
	return le.AppendUint32(le.AppendUint32(b, s.ClientsMax), s.TokensMax)
}

func readSettings(r *stored.Reader) Settings {
	s := Settings{ClientsMax: r.Uint32(), TokensMax: r.Uint32()}
	if err := s.Validate(); r.Err() == nil && err != nil {
		r.Fail(stored.ErrCorrupt, "%v", err)
	}
	return s
}

// appendHash appends an encoded password hash, 1..PasswordHashMax bytes.
func appendHash(b []byte, hash string) []byte {
	return append(le.AppendUint16(b, uint16(len(hash))), hash...)
}

func readPasswordHash(r *stored.Reader) string {
	n := r.Uint16()
	if r.Err() == nil && (n < 1 || n > PasswordHashMax) {
		r.Fail(stored.ErrCorrupt, "password hash has %d bytes, want 1..%d", n, PasswordHashMax)
	}
	return string(r.Bytes(uint64(n)))
}
