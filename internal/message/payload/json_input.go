package payload

import (
	"encoding/json"
	"unicode/utf8"

	"github.com/go-faster/jx"

	"galgo/internal/message/jsonscan"
)

// checkJSON refuses the same texts as readJSON, for those that need no index.
func checkJSON(text []byte) error {
	if !utf8.Valid(text) || !json.Valid(text) || jsonscan.HasHalfPair(text) {
		return errNotJSON
	}
	return nil
}

// readJSON is the first step of encoding.
func readJSON(index *jsonscan.Index, text []byte, valuesMax int) (jsonscan.Value, error) {
	v, err := index.Read(text, valuesMax)
	switch err {
	case nil:
		return v, nil
	case jsonscan.ErrManyValues:
		return v, errManyItems
	}
	return v, errNotJSON
}

// constantJSON returns the value of a valid text, which all may share.
func constantJSON(text string) jsonscan.Value {
	v, _ := new(jsonscan.Index).Read([]byte(text), len(text))
	return v
}

// shownJSON returns valid JSON for an error: on one line, and with only the escapes that it needs.
func shownJSON(raw string) string {
	tree, _ := readValue(jx.DecodeStr(raw), 1) // Encoding has a lower limit of depth.
	return treeText(tree)
}

func isEmptyText(v jsonscan.Value) bool { return v.Raw() == `""` }
