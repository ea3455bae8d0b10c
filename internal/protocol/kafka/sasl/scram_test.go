package sasl

import (
	"strings"
	"testing"
)

func TestFirstMessageOfSCRAM(t *testing.T) {
	for message, want := range map[string]string{
		"n,,n=ann,r=1": "ann", "y,a=ann,n=ann,r=1,x=y": "ann", "n,,n=a=2Cb=3D2C,r=1": "a,b=2C",
		"n,a=bob,n=ann,r=1": "authorization id", "p=tls-unique,,n=ann,r=1": "channel binding", "n,,n=id,r=1,tokenauth=true": "delegation",
		"": "format", "n,,n=,r=1": "format", "n,,n=ann,r=": "format", "n,,m=x,n=ann,r=1": "format",
	} {
		if s, err := BeginSCRAM(message); err == nil && s.User != want || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %+v, %v; want %q", message, s, err, want)
		}
	}
}

func TestLastMessageOfSCRAM(t *testing.T) {
	s, _ := BeginSCRAM("n,,n=ann,r=C")
	s.Challenge("S", []byte("salt"), 4096)
	const first = "n=ann,r=C,r=CS,s=c2FsdA==,i=4096,"
	for message, want := range map[string]string{
		"c=biws,r=CS,p=AA==": first + "c=biws,r=CS", "c=biws,r=CCS,p=AA==": first + "c=biws,r=CCS",
		"c=biws,r=XCS,p=AA==": "", "c=biws,r=C,p=AA==": "", "c=eSws,r=CS,p=AA==": "", "c=biws,r=CS": "", "c=biws,r=CS,p=!": "",
	} {
		if got, _, err := s.Proof(message); got != want || (err == nil) != (want != "") {
			t.Errorf("%q: %q, %v; want %q", message, got, err, want)
		}
	}
}

func FuzzSCRAM(f *testing.F) {
	f.Add("n,,n=ann,r=C", "c=biws,r=CS,p=AA==")
	f.Fuzz(func(t *testing.T, first, last string) {
		if s, err := BeginSCRAM(first); err == nil {
			challenge := s.Challenge("S", nil, 1)
			if signed, _, err := s.Proof(last); err == nil && !strings.Contains(signed, challenge) {
				t.Errorf("%q does not cover the challenge", signed)
			}
		}
	})
}
