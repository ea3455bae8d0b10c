//go:build linux || darwin

package disk

import (
	"reflect"
	"testing"
)

// Optional methods only make writes faster, so no other test would notice one that the wrapper hides.
func TestObservedFilesHaveEveryMethod(t *testing.T) {
	for m := range reflect.TypeFor[*osFile]().Methods() {
		if _, ok := reflect.TypeFor[*observedFile]().MethodByName(m.Name); !ok {
			t.Errorf("observedFile does not pass %s on", m.Name)
		}
	}
}
