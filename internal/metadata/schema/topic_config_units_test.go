package schema

import "testing"

func TestPlainConfig(t *testing.T) {
	for _, c := range [][3]string{
		{"retention.ms", "7d", "604800000"},
		{"retention.ms", " 12 hours ", "43200000"},
		{"retention.ms", "1500us", "2"},
		{"retention.ms", "Unlimited", "-1"},
		{"retention.bytes", "unlimited", "-1"},
		{"max.compaction.lag.ms", "unlimited", "9223372036854775807"},
		{"max.message.bytes", "2 MiB", "2097152"},
		{"retention.ms", "15000", "15000"},
		{"retention.ms", "-1", "-1"},
		{"retention.ms", "1.5", "1.5"},
		{"retention.ms", "default", ""},
		{"retention.ms", "10GiB", ""},
		{"retention.bytes", "7d", ""},
		{"cleanup.policy", "7d", "7d"},
	} {
		got, err := PlainConfig(c[0], c[1])
		if got != c[2] || (err != nil) != (got == "") {
			t.Errorf("%s=%q: got %q, want %q", c[0], c[1], got, c[2])
		}
	}
}
