package permission

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"galgo"
)

func TestEveryRefusalNamesARole(t *testing.T) {
	for _, p := range All {
		if roleFor[p.Name] == "" {
			t.Errorf("the refusal for %s names no role", p.Name)
		}
	}
}

// The name of each field of the public types must set that field and no other.
func TestEveryFieldHasItsName(t *testing.T) {
	for scope, on := range []Target{{}, {1}, {1, 2}} {
		var set []string
		for _, p := range All {
			if !slices.Contains(p.Name.Scopes(), Scope(scope)) {
				continue
			}
			var all galgo.Permissions
			if err := Set(&all, on, []string{p.Short}, true); err != nil || !slices.Equal(Held(&all, on), []string{string(p.Name)}) {
				t.Errorf("%s on %v gives %v: %v", p.Short, on, Held(&all, on), err)
			}
			v := reflect.ValueOf([]any{all.Global, all.Stream(1), all.Stream(1).Topic(2)}[scope])
			for field, value := range v.Fields() {
				if value.Kind() == reflect.Bool && value.Bool() {
					set = append(set, field.Name)
					if !strings.EqualFold(field.Name, strings.ReplaceAll(string(p.Name), "_", "")) {
						t.Errorf("%s sets %s", p.Name, field.Name)
					}
				}
			}
		}
		if want := []int{10, 6, 4}[scope]; len(set) != want {
			t.Errorf("the names on a %v set %v, want %d fields", Scope(scope), set, want)
		}
	}
}
