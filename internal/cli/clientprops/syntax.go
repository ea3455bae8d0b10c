package clientprops

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
)

const fileMax = 4 << 20

type entry struct {
	key, value    string
	line, section int
}

// librdkafka's files have no escapes, so a backslash in a password or path stands for itself. Some keys exist only there, and
// they decide for those that Java has too.
var (
	librdkafkaKey = regexp.MustCompile(`(?m)^\s*(sasl\.(username|password|mechanisms|oauthbearer\.client\.(id|secret))|ssl\.(ca|certificate|key)\.location)\b`)
	javaKey       = regexp.MustCompile(`(?m)^\s*(sasl\.jaas\.config|ssl\.truststore\.)`)
	sharedKey     = regexp.MustCompile(`(password|location|user\.info)$`)

	keyAndValue = regexp.MustCompile(`^([^=:\s\pZ]*)[\s\pZ]*[=:]?[\s\pZ]*(.*)$`)
	escape      = regexp.MustCompile(`(\\u[0-9a-fA-F]{4})+|\\.?`)
)

func readFile(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, fileMax+1))
	if len(b) > fileMax {
		return nil, fmt.Errorf("%s has more than %d bytes", path, fileMax)
	}
	return b, err
}

// decode returns UTF-8 with LF. What is no Unicode is Latin-1, as Java has it.
func decode(b []byte) (_ string, err error) {
	switch {
	case bytes.HasPrefix(b, []byte("\xfe\xff")) || len(b) > 1 && b[0] == 0:
		b, err = unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM).NewDecoder().Bytes(b)
	case bytes.HasPrefix(b, []byte("\xff\xfe")) || len(b) > 1 && b[1] == 0:
		b, err = unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM).NewDecoder().Bytes(b)
	case !utf8.Valid(b):
		b, err = charmap.Windows1252.NewDecoder().Bytes(bytes.TrimPrefix(b, []byte("\ufeff")))
	}
	if err != nil || bytes.IndexByte(b, 0) >= 0 {
		return "", errors.New("it is no text, or mixes encodings: save it as UTF-8")
	}
	return strings.NewReplacer("\r\n", "\n", "\r", "\n", "\ufeff", "", "\x1a", "").Replace(string(b)), nil
}

// parse follows java.util.Properties, but also continues a line that has blanks after its backslash. Kafka trims the values.
func parse(b []byte) (entries []entry, _ error) {
	text, err := decode(b)
	if err != nil {
		return nil, err
	}
	isLibrdkafka := librdkafkaKey.MatchString(text) && !javaKey.MatchString(text)
	lines, section := strings.Split(text, "\n"), 0
	for i := 0; i < len(lines); i++ {
		line := strings.TrimSpace(lines[i])
		if strings.HasPrefix(line, "[") { // Examples for Python use INI files.
			section++
		}
		if line == "" || strings.ContainsAny(line[:1], "#!;[") {
			continue
		}
		match := keyAndValue.FindStringSubmatch(line)
		e := entry{key: match[1], value: match[2], line: i + 1, section: section}
		if isRaw := librdkafkaKey.MatchString(e.key) || isLibrdkafka && sharedKey.MatchString(e.key); !isRaw {
			var joined strings.Builder
			for ; isContinued(line) && i+1 < len(lines); i++ {
				joined.WriteString(line[:len(line)-1])
				line = strings.TrimSpace(lines[i+1])
			}
			match = keyAndValue.FindStringSubmatch(joined.String() + line)
			e.key, e.value = unescape(match[1]), strings.TrimSpace(unescape(match[2]))
		}
		entries = append(entries, e)
	}
	return entries, nil
}

func isContinued(line string) bool { return (len(line)-len(strings.TrimRight(line, `\`)))%2 == 1 }

func unescape(text string) string {
	return escape.ReplaceAllStringFunc(text, func(s string) string {
		if i := strings.Index("tnrf", s[1:]); len(s) == 2 && i >= 0 {
			return "\t\n\r\f"[i : i+1]
		}
		if len(s) < len(`\u0000`) {
			return s[1:]
		}
		var units []uint16
		for digits := range strings.SplitSeq(s[2:], `\u`) {
			unit, _ := strconv.ParseUint(digits, 16, 16)
			units = append(units, uint16(unit))
		}
		return string(utf16.Decode(units))
	})
}
