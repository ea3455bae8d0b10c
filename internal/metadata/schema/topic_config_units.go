package schema

import (
	"strconv"
	"strings"

	"galgo"
	"galgo/internal/api/units"
)

// What people write in commands and in /v1 is read here, before it enters the log. Apply has only the parsers for the text in
// Iggy's requests, which can never change.

// parseLimit reads an age in µs or a size in bytes, with its unit, or a word for no limit.
func parseLimit(unit Unit, text string) (uint64, error) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "unlimited", "never", "never_expire", "none":
		return galgo.Never, nil
	}
	if unit == UnitAge {
		return units.ParseMicros(text)
	}
	return units.ParseSize(text)
}

// PlainConfig returns the number that Kafka's clients would give for an age or a size such as 7d, 10GiB or unlimited. It returns
// a number, and the value of any other config, as it is.
func PlainConfig(name, value string) (string, error) {
	text, s := strings.TrimSpace(value), SettingOf(name)
	_, notNumber := strconv.ParseFloat(text, 64)
	if notNumber == nil || s.Config != name || s.Unit == 0 && (s.Kind != ConfigLong || text != "unlimited") {
		return value, nil
	}
	n, err := parseLimit(s.Unit, text)
	switch {
	case err != nil:
		return "", InvalidConfig("%s=%.60s: %v", name, text, err)
	case n == galgo.Never && s.Least < 0:
		return "-1", nil
	case n == galgo.Never:
		return strconv.FormatInt(s.most(), 10), nil
	case s.Unit == UnitAge:
		return strconv.FormatUint(n/1000+min(n%1000, 1), 10), nil // Rounded up, it deletes no more than was asked for.
	}
	return strconv.FormatUint(n, 10), nil
}

// PlainOption returns the value of an option for a request, with an age or a size as a number.
func PlainOption(key, text string) (galgo.Value, error) {
	s := optionNamed(key)
	switch {
	case key == galgo.OptionLocalRetention:
		return galgo.StringValue(plainLocalRetention(text)), nil
	case s.Unit == 0, text == "0", strings.EqualFold(text, "server_default"), strings.EqualFold(text, "default"):
		return galgo.StringValue(text), nil
	case text == strconv.FormatUint(galgo.Never, 10): // as Iggy's clients show it
		return galgo.Uint64Value(galgo.Never), nil
	}
	n, err := parseLimit(s.Unit, text)
	if err != nil {
		return galgo.Value{}, galgo.Errorf(galgo.CodeInvalidOptionValue, "%s=%.60s: %v", key, text, err)
	}
	return galgo.Uint64Value(n), nil
}

// plainLocalRetention writes the age in the option as Apply reads it, and leaves the rest for that to check.
func plainLocalRetention(text string) string {
	limits := strings.Split(text, ",")
	for i, limit := range limits {
		µs, err := units.ParseMicros(limit)
		if err == nil {
			limits[i] = Unscaled(µs, 1000) + "ms"
		}
	}
	return strings.Join(limits, ",")
}
