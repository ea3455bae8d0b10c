package sasl

import (
	"strings"
	"testing"
)

var bearerMessages = map[string]string{
	"n,,|auth=Bearer a.b.c||": " a.b.c", "n,a=x=2Cy,|host=h|auth=bearer  t|cluster=7||": "x,y t",
	"": "", "|": "", "n,,|auth=Basic t||": "", "p=x,,|auth=Bearer t||": "", "auth=Bearer t": "",
}

func TestFirstMessageOfOAUTHBEARER(t *testing.T) {
	for message, want := range bearerMessages {
		user, token, err := ParseBearer(strings.ReplaceAll(message, "|", "\x01"))
		if (err == nil) != (want != "") || err == nil && user+" "+token != want {
			t.Errorf("%q: %q, %q, %v; want %q", message, user, token, err, want)
		}
	}
}

func FuzzParseBearer(f *testing.F) {
	for message := range bearerMessages {
		f.Add(strings.ReplaceAll(message, "|", "\x01"))
	}
	f.Fuzz(func(t *testing.T, message string) {
		if _, token, _ := ParseBearer(message); !strings.Contains(message, token) || strings.Contains(token, "\x01") {
			t.Errorf("%q has no token %q", message, token)
		}
	})
}
