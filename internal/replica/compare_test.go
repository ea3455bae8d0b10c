package replica

import "testing"

func TestWhatARoundShows(t *testing.T) {
	a, b, c, none := stateHash{1}, stateHash{2}, stateHash{3}, stateHash{}
	for name, test := range map[string]struct {
		parts             []vote
		majority, trusted stateHash
		contradicted      bool // a
	}{
		"alone":               {[]vote{{a, 0, 0}, {}, {}}, none, none, false},
		"two of three":        {[]vote{{a, 0, 0}, {b, 0, 0}, {b, 0, 0}}, b, none, true},
		"two of four":         {[]vote{{a, 0, 0}, {a, 0, 0}, {b, 0, 0}, {}}, none, none, true},
		"a copy":              {[]vote{{a, 0, 0}, {b, 0, 0}, {b, Unconfirmed, 0}}, none, none, true},
		"all are copies":      {[]vote{{a, Unconfirmed, 0}, {a, Unconfirmed, 0}, {a, Unconfirmed, 0}}, a, none, false},
		"one knows its fault": {[]vote{{a, 0, 0}, {b, Outvoted, 0}, {}}, none, none, false},
		"most are wrong":      {[]vote{{a, 0, 0}, {b, Outvoted, 0}, {c, Outvoted, 0}}, none, none, true},
		"one is trusted":      {[]vote{{a, 0, 0}, {b, Trusted, 0}, {c, 0, 0}}, none, b, true},
		"two are trusted":     {[]vote{{a, 0, 0}, {b, Trusted, 0}, {c, Trusted, 0}}, none, none, true},
	} {
		r := round{votes: test.parts}
		if r.majority() != test.majority || r.trusted() != test.trusted || r.contradicts(a) != test.contradicted {
			t.Errorf("%s: majority %v, trusted %v, contradicted %v", name, r.majority(), r.trusted(), r.contradicts(a))
		}
	}
	r := round{votes: []vote{{a, 0, 0}, {a, 0, 0}, {a, 0, 0}}}
	r.majority()
	if r.votes[0].hash, r.votes[1].hash = b, b; r.majority() != a {
		t.Error("the state at an op has changed")
	}
}
