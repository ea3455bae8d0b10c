package config

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// errWant makes an error that says what the value should be.
func errWant(want string) error { return errors.New(want) }

// intMax is the largest count: it fits into an int on all platforms.
const intMax = 1<<31 - 1

const (
	boolWant   = "want true or false"
	numberWant = "want a number, such as 90 or 92.5"
	intWant    = "want a whole number"
)

var errBadCount = wantCount("", "")

// wantCount is the error for a text that is no count. An empty bound stands for that of the type.
func wantCount(least, most string) error {
	return errWant(intWant + " from " + cmp.Or(least, "0") + " to " + cmp.Or(most, strconv.Itoa(intMax)))
}

// setText parses text, such as a variable, a flag or a default from the table, and stores it in the
// value that p points to. After an error the value is unchanged.
func setText(p any, text string) error {
	switch p.(type) {
	case *ByteSize, *time.Duration, *Expiry: // text copied from a web page may have a no-break space before the unit
		text = strings.Join(strings.Fields(text), " ")
	}
	switch p := p.(type) {
	case *string:
		*p = text
		return nil
	case *bool:
		return store(p, parseBool, text)
	case *Switch:
		return store(p, parseSwitch, text)
	case *int:
		return store(p, parseInt, text)
	case *float64:
		return store(p, parseNumber, text)
	case *ByteSize:
		return store(p, ParseSize, text)
	case *time.Duration:
		return store(p, ParseDuration, text)
	case *Expiry:
		return store((*uint64)(p), ParseExpiry, text)
	case *[]string:
		return store(p, parseList, text)
	}
	panic(fmt.Sprintf("config: no parser for %T", p))
}

func store[T any](p *T, parse func(string) (T, error), text string) error {
	value, err := parse(text)
	if err == nil {
		*p = value
	}
	return err
}

// setTOML assigns a value from a TOML file to the setting that p points to. It returns an error if
// the types differ.
func setTOML(p any, value any) error {
	switch v := value.(type) {
	case bool:
		switch p.(type) {
		case *bool, *Switch:
			return setText(p, strconv.FormatBool(v))
		}
	case string:
		switch p.(type) {
		case *string, *Switch, *ByteSize, *time.Duration, *Expiry:
			return setText(p, v)
		case *bool, *int, *float64:
			return errWant(wantOf(p) + ", without quotes")
		}
	case int64:
		return setTOMLInt(p, v)
	case float64:
		if _, ok := p.(*float64); ok {
			return setText(p, valueText(&v))
		}
	case []any:
		if list, ok := p.(*[]string); ok {
			return setTOMLList(list, v)
		}
	}
	return errWant(wantOf(p))
}

// setTOMLInt stores a number without a unit: a count, a size in bytes, or the duration 0.
func setTOMLInt(p any, v int64) error {
	switch p := p.(type) {
	case *int, *float64, *ByteSize, *time.Duration, *Expiry:
		return setText(p, strconv.FormatInt(v, 10))
	case *string: // system.sharding.cpu_allocation is a number or a string
		if v >= 0 {
			*p = strconv.FormatInt(v, 10)
			return nil
		}
	}
	return errWant(wantOf(p))
}

func setTOMLList(list *[]string, values []any) error {
	out := make([]string, 0, len(values))
	for _, value := range values {
		text, ok := value.(string)
		if !ok {
			return errWant(wantOf(list))
		}
		out = append(out, text)
	}
	*list = out
	return nil
}

// wantOf says which values the type of p accepts.
func wantOf(p any) string {
	switch p.(type) {
	case *bool:
		return boolWant
	case *Switch:
		return switchWant
	case *int:
		return intWant
	case *float64:
		return numberWant
	case *ByteSize:
		return "want a size such as 64 MiB"
	case *time.Duration:
		return durationWant
	case *Expiry:
		return durationWant + ", never_expire or server_default"
	case *[]string:
		return `want a list of strings, such as ["a", "b"]`
	default:
		return `want a quoted string`
	}
}

func parseBool(text string) (bool, error) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "true":
		return true, nil
	case "false":
		return false, nil
	}
	return false, errWant(boolWant)
}

func parseInt(text string) (int, error) {
	n, err := strconv.ParseUint(strings.TrimSpace(text), 10, 64)
	if err != nil || n > intMax {
		return 0, errBadCount
	}
	return int(n), nil
}

func parseNumber(text string) (float64, error) {
	n, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
	if err != nil {
		return 0, errWant(numberWant)
	}
	return n, nil
}

// parseList reads "[a, b]", "['a', 'b']" or "a,b"; elements hold no comma.
func parseList(text string) ([]string, error) {
	s := strings.TrimSpace(text)
	if strings.HasPrefix(s, "[") != strings.HasSuffix(s, "]") {
		return nil, errWant("want a list, such as [a, b]")
	}
	s = strings.TrimSpace(strings.TrimSuffix(strings.TrimPrefix(s, "["), "]"))
	out := []string{}
	if s == "" {
		return out, nil
	}
	for element := range strings.SplitSeq(s, ",") {
		element = strings.Trim(strings.TrimSpace(element), `"'`)
		if element == "" {
			return nil, errWant("want a list without empty elements, such as [a, b]")
		}
		out = append(out, element)
	}
	return out, nil
}

// valueText returns the value that p points to as text. setText reads it back.
func valueText(p any) string {
	switch p := p.(type) {
	case *string:
		return *p
	case *bool:
		return strconv.FormatBool(*p)
	case *Switch:
		return string(*p)
	case *int:
		return strconv.Itoa(*p)
	case *float64:
		return strconv.FormatFloat(*p, 'f', -1, 64)
	case *ByteSize:
		return p.String()
	case *time.Duration:
		return FormatDuration(*p)
	case *Expiry:
		return p.String()
	case *[]string:
		return "[" + strings.Join(*p, ", ") + "]"
	}
	panic(fmt.Sprintf("config: no text for %T", p))
}

// valueTOML returns the value that p points to as it is written in a file.
func valueTOML(p any) string {
	switch p := p.(type) {
	case *bool, *int, *float64:
		return valueText(p)
	case *Switch:
		if *p == SwitchAuto {
			return quoteTOML(auto)
		}
		return string(*p)
	case *[]string:
		quoted := make([]string, len(*p))
		for i, s := range *p {
			quoted[i] = quoteTOML(s)
		}
		return "[" + strings.Join(quoted, ", ") + "]"
	default:
		return quoteTOML(valueText(p))
	}
}

// quoteTOML returns s as a basic string of TOML. It uses the escapes \" \\ and \uXXXX, as TOML does not
// have all those of Go.
func quoteTOML(s string) string {
	var b strings.Builder
	b.WriteByte('"')
	for _, r := range s {
		switch {
		case r == '"' || r == '\\':
			b.WriteByte('\\')
			b.WriteRune(r)
		case r < 0x20 || r == 0x7f:
			fmt.Fprintf(&b, `\u%04X`, r)
		default:
			b.WriteRune(r)
		}
	}
	b.WriteByte('"')
	return b.String()
}
