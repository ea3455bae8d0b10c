package jsonscan

import (
	"bytes"
	"encoding/json"
	"math"
	"reflect"
	"strings"
	"testing"
	"unicode/utf8"
)

// treeOf returns what encoding/json makes of a value.
func treeOf(t *testing.T, v Value) any {
	switch v.Kind() {
	case Null:
		return nil
	case Bool:
		return v.Text() == "true"
	case Number:
		return json.Number(v.Text())
	case String:
		return v.Text()
	case Array:
		elements := make([]any, v.Len())
		for i, element := range v.Elements {
			elements[i] = treeOf(t, element)
		}
		return elements
	}
	members, count := map[string]any{}, 0
	for name, value := range v.Members {
		members[name], count = treeOf(t, value), count+1
	}
	if count != v.Len() {
		t.Errorf("%s has %d members, and the length %d", v.Raw(), count, v.Len())
	}
	return members
}

func checkIndex(t *testing.T, x *Index, text []byte) {
	v, err := x.Read(text, math.MaxInt)
	isValid := utf8.Valid(text) && json.Valid(text) && !HasHalfPair(text)
	if isValid != (err == nil) {
		t.Fatalf("%q: got %v, want it to be valid: %t", text, err, isValid)
	}
	if !isValid {
		return
	}
	var want any
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	err = d.Decode(&want)
	got, size := treeOf(t, v), Measure(text)
	if err != nil || !reflect.DeepEqual(got, want) || v.Raw() != strings.Trim(string(text), Space) || x.Depth() != size.Depth {
		t.Fatalf("%q: got %#v at the depth %d, want %#v; %v", text, got, x.Depth(), want, err)
	}
	_, atLimit := x.Read(text, size.Values)
	_, beyond := x.Read(text, size.Values-1)
	if atLimit != nil || beyond != ErrManyValues {
		t.Fatalf("%q has %d values: got %v, and %v with one less", text, size.Values, atLimit, beyond)
	}
}

const everyToken = ` {"a" : [0,-1.5e+3, 10E2,true,false,null,{ },[]],"a\n":"Zoë has a long text \"\\\/\b\f\r\t\u00e9\ud83d\ude00!","":"", "a":{"b":"\u0000"}} `

func TestIndexAgreesWithTheStandardLibraryAfterAnyChangeOfAByte(t *testing.T) {
	var x Index
	for at := range len(everyToken) {
		checkIndex(t, &x, []byte(everyToken[:at]))
		checkIndex(t, &x, []byte(everyToken[:at]+everyToken[at+1:]))
		for b := range 256 {
			text := []byte(everyToken)
			text[at] = byte(b)
			checkIndex(t, &x, text)
		}
	}
	for _, depth := range []int{nestingMax, nestingMax + 1} {
		checkIndex(t, &x, []byte(strings.Repeat("[", depth)+strings.Repeat("]", depth)))
	}
}

func FuzzIndex(f *testing.F) {
	f.Add([]byte(everyToken))
	f.Fuzz(func(t *testing.T, text []byte) { checkIndex(t, new(Index), text) })
}
