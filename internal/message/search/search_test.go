package search

import (
	"strings"
	"testing"

	"galgo"
)

func matches(t *testing.T, q Query, r *galgo.Record, decoded []byte) bool {
	t.Helper()
	f, err := New(q)
	if err != nil {
		t.Fatal(err)
	}
	return new(Matcher).Selects(f, r, Decoded{Value: decoded})
}

func TestConditions(t *testing.T) {
	long := strings.Repeat("x", 250) + "Boundary" + strings.Repeat("x", 600)
	r := &galgo.Record{
		Key: []byte("Ada"), Value: []byte(`{"who": [{"name": "Zo\u00eb"}], "url": "a\/b", "path": "C:\\new", "says": "\"hi\"", "n": 7}`),
		Headers: []galgo.RecordHeader{
			{Name: "error", Value: []byte(long)}, {Name: "empty", Value: []byte{}}, {Name: "raw", Value: []byte{0xca, 0xfe}},
			{Name: "try", Value: []byte("1")}, {Name: "try", Value: []byte("2"), Kind: galgo.KindUint8},
		},
	}
	for want, all := range map[bool][]Query{
		true: {
			{}, {Texts: []string{"ZOË"}}, {Texts: []string{`zo\u00eb`}}, {Texts: []string{"a/b"}}, {Texts: []string{`c:\new`}}, {Texts: []string{`"hi"`}}, {Texts: []string{"boundary"}}, {Texts: []string{"ada"}}, {Texts: []string{"cafe"}}, {Texts: []string{"EMPTY"}},
			{Fields: []string{"who.name=Zoë", "n=7"}}, {Headers: []string{"error=" + long, "empty=", "raw=cafe", "try=1", "try=2"}},
			{Keys: []string{"Ada"}}, {Headers: []string{"galgo.key=Ada"}},
		},
		false: {
			{Texts: []string{"zoe"}}, {Texts: []string{"galgo"}}, {Fields: []string{"name=Zoë"}}, {Headers: []string{"try=3"}}, {Headers: []string{"error=x"}},
			{Keys: []string{"ada"}}, {Keys: []string{""}}, {Keys: []string{"416461"}}, {Keys: []string{"Ada"}, Texts: []string{"nowhere"}}, {Headers: []string{"galgo.null=true"}},
		},
	} {
		for _, q := range all {
			if matches(t, q, r, nil) != want {
				t.Errorf("%.80v: want %v", q, want)
			}
		}
	}
	if !matches(t, Query{Headers: []string{"galgo.null=true"}, Keys: []string{"FF00"}}, &galgo.Record{Key: []byte{255, 0}, Tombstone: true}, nil) {
		t.Error("the tombstone of a binary key is not found")
	}
	if matches(t, Query{Keys: []string{""}}, &galgo.Record{}, nil) || !matches(t, Query{Keys: []string{""}}, &galgo.Record{Key: []byte{}}, nil) {
		t.Error("an empty key is taken for no key")
	}
}

func TestADecodedValueIsSearched(t *testing.T) {
	r, q := &galgo.Record{Value: []byte{8, 7}}, Query{Texts: []string{"ID"}, Fields: []string{"id=7"}}
	if matches(t, q, r, nil) || !matches(t, q, r, []byte(`{"id":7}`)) {
		t.Error("want a match only with the decoded value")
	}
}

func TestMalformedConditionsAreNamed(t *testing.T) {
	for want, q := range map[string]Query{"text has 1025": {Texts: []string{strings.Repeat("ü", 1025)}}, `field is "a"`: {Fields: []string{"a"}}, `header is "=a"`: {Headers: []string{"=a"}}} {
		if _, err := New(q); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

func FuzzAnyValueIsSearched(f *testing.F) {
	f.Add([]byte(`{"a":[{"b":"\ud83d\ude00\\"}]}\`), `\ud83d`)
	f.Fuzz(func(t *testing.T, value []byte, text string) {
		text = text[:min(len(text), TextMax)]
		matches(t, Query{Fields: []string{"a.b=" + text}}, &galgo.Record{Value: value}, nil)
		if whole := strings.ToValidUTF8(text, ""); !matches(t, Query{Texts: []string{whole}}, &galgo.Record{Value: append(value, whole...)}, nil) {
			t.Errorf("%q is not found behind %q", whole, value)
		}
	})
}
