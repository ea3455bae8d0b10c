package record

import "galgo"

// WithKey returns a copy of messages in which those without a key have this one, as far as AppendKeyed can add it.
func WithKey(messages []galgo.Message, key []byte) []galgo.Message {
	var r Record
	keyed, alone := make([]galgo.Message, len(messages)), AppendKeyed(nil, nil, key)
	for i, m := range messages {
		switch r.Read(m.UserHeaders); {
		case len(m.UserHeaders) == 0:
			m.UserHeaders = alone
		case r.Key == nil:
			m.UserHeaders = AppendKeyed(nil, m.UserHeaders, key)
		}
		keyed[i] = m
	}
	return keyed
}

// KeySize returns how many bytes a key of up to galgo.KeyMax bytes adds to user headers.
func KeySize(key []byte) int { return entryOverhead + len(nameKey) + len(key) }
