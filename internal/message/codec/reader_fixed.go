package codec

// Fixed is Bytes for a size that the format limits. After a failure it returns n zeros, so the caller may always index the result.
func (c *Reader) Fixed(field string, n int) []byte {
	if p := c.Bytes(field, uint64(n)); c.err == nil {
		return p
	}
	return make([]byte, n)
}

// Unread returns the remaining bytes without consuming them.
func (c *Reader) Unread() []byte { return c.b[c.off:] }

// FailIf records an error for a field if its value is invalid.
func (c *Reader) FailIf(field string, invalid bool) {
	if invalid {
		c.Fail(field, "invalid value")
	}
}
