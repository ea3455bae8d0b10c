package httpapi

import (
	"testing"
	"time"
)

func TestBusyUserDoesNotPushOutTheKeysOfOthers(t *testing.T) {
	s := attemptCache{weightMax: cacheWeightMax}
	quiet := &attempt{user: 1, name: digestOf("quiet")}
	s.put(quiet, time.Hour)
	for i := range cacheWeightMax / 8 {
		s.put(&attempt{user: 2, name: digestOf("%d", i), send: sending{parts: make([]sentPart, 15)}}, time.Hour)
	}
	if s.weight > cacheWeightMax || s.take(quiet.name) != quiet {
		t.Errorf("the weight is %d, and the quiet user's write must be kept", s.weight)
	}
}
