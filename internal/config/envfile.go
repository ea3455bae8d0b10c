package config

import (
	"fmt"
	"strings"
)

// envFileMax is the largest file of variables in bytes.
const envFileMax = 1 << 20

// byteOrderMark is the prefix that Windows editors write at the start of a text file.
const byteOrderMark = "\ufeff"

// readEnvFile returns the assignments of a file with lines NAME=value. The file may have empty
// lines and comments, "export " before a name, and quotes round a value. It warns of names that the
// server does not know.
func (l *loader) readEnvFile(path string, others []string) []variable {
	data, err := readBounded(path, envFileMax)
	if err == nil && strings.Contains(string(data), "\x00") {
		err = errWant("want UTF-8 text without zero bytes; save the file as UTF-8")
	}
	if err != nil {
		l.fail(ErrInvalid, envEnvPath, path, "", err.Error())
		return nil
	}
	var variables []variable
	text := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(strings.TrimPrefix(string(data), byteOrderMark))
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		where := fmt.Sprintf("%s:%d", path, i+1)
		name, text, ok := strings.Cut(strings.TrimPrefix(line, "export "), "=")
		if !ok {
			l.fail(ErrInvalid, envEnvPath, path, where, "want NAME=value")
			continue
		}
		v := variable{strings.TrimSpace(name), unquote(strings.TrimSpace(text)), where}
		if concerns(v, others) && endsInComment(text) {
			l.fail(ErrInvalid, printable(v.name), hidden, where, "want no trailing comment; put it on its own line, or quote the value if the # belongs to it")
			continue
		}
		if !concerns(v, others) && !belongsElsewhere(v, others) {
			l.warn(where, ": ", strings.TrimSpace(printable(v.name)+" is not a variable of the server and was ignored; "+hint(v.name, knownVariables(ownPrefix))))
		}
		variables = append(variables, v)
	}
	return variables
}

// endsInComment reports whether a value has a # after a blank, outside its quotes. Such a line is refused and not
// shortened, because a secret or the name of a cluster may be in use with the comment as a part of it.
func endsInComment(value string) bool {
	trimmed := strings.TrimSpace(value)
	if strings.IndexAny(trimmed, `"'`) != 0 {
		return trailingComment.MatchString(value)
	}
	_, afterQuotes, closed := strings.Cut(trimmed[1:], trimmed[:1])
	if !closed {
		return trailingComment.MatchString(value)
	}
	return strings.HasPrefix(afterQuotes, "#") || trailingComment.MatchString(afterQuotes)
}

// unquote removes a pair of enclosing quotes.
func unquote(text string) string {
	if n := len(text); n >= 2 && (text[0] == '"' || text[0] == '\'') && text[n-1] == text[0] {
		return text[1 : n-1]
	}
	return text
}
