package record

// LastHeader returns the value of the last header with a name, or nil. Call it before the headers are consumed.
func (r *Encoded) LastHeader(name string) []byte {
	if len(r.headers.rest) <= 1 { // only their count
		return nil
	}
	return lastHeader(r.headers, name)
}

func lastHeader(c cursor, name string) (value []byte) {
	for n := c.int32(); n > 0 && !c.bad; n-- {
		if key, data := c.bytes(), c.bytes(); string(key) == name {
			value = data
		}
	}
	return value
}

// LastHeader returns the value of the last header with a name, or nil.
func (r *Record) LastHeader(name string) (value []byte) {
	for _, h := range r.Headers {
		if string(h.Name) == name {
			value = h.Value
		}
	}
	return value
}
