package auth

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// countingHasher returns a hasher, and the number of checks that it has computed.
func countingHasher(t *testing.T) (*Hasher, *int) {
	h, computed := newCheapHasher(t, 1, 1), 0
	h.verify = func(hash string, password []byte) (bool, error) {
		computed++
		return Verify(hash, password)
	}
	return h, &computed
}

func TestOnlyARightPasswordIsRemembered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, computed := countingHasher(t)
		old, changed := Hash([]byte("old"), [SaltLen]byte{1}, cheap()), Hash([]byte("new"), [SaltLen]byte{2}, cheap())
		for _, step := range []struct {
			what            string
			after           time.Duration
			hash, password  string
			right, computes bool
		}{
			{"a wrong one", 0, old, "guess", false, true},
			{"the wrong one again", 0, old, "guess", false, true},
			{"the right one", 0, old, "old", true, true},
			{"the right one again", 0, old, "old", true, false},
			{"a wrong one behind it", 0, old, "guess", false, true},
			{"none", 0, old, "", false, true},
			{"the old one for the hash of another", 0, changed, "old", false, true},
			{"the right one, in time", verifiedTTL - time.Second, old, "old", true, false},
			{"the right one, too late", 2 * time.Second, old, "old", true, true},
		} {
			time.Sleep(step.after)
			before := *computed
			right, err := h.Verify(t.Context(), step.hash, []byte(step.password))
			if computes := *computed > before; err != nil || right != step.right || computes != step.computes {
				t.Errorf("%s: right %t, computed %t, %v", step.what, right, computes, err)
			}
		}
		before := *computed
		if right, err := h.VerifyUncached(t.Context(), old, []byte("old")); !right || err != nil || *computed == before {
			t.Errorf("anew: right %t, computed %t, %v", right, *computed > before, err)
		}
	})
}

// Otherwise whoever fills the queue could try passwords at no cost: the right one would pass, and the others be refused.
func TestRememberedPasswordWaitsForItsTurn(t *testing.T) {
	h, _ := countingHasher(t)
	hash := Hash([]byte("pw"), [SaltLen]byte{1}, cheap())
	if right, err := h.Verify(t.Context(), hash, []byte("pw")); !right || err != nil {
		t.Fatal(right, err)
	}
	for range cap(h.admitted) {
		h.admitted <- struct{}{}
	}
	if right, err := h.Verify(t.Context(), hash, []byte("pw")); right || !errors.Is(err, ErrBusy) {
		t.Errorf("with a full queue: %t, %v", right, err)
	}
}
