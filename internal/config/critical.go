package config

import (
	"slices"
	"strings"
)

// An unknown variable may belong to another program, so it is normally ignored. That is unsafe if
// it was meant to configure encryption, TLS, authentication or the data directory: such critical
// variables stop the server from starting.

// criticalWords make a variable critical if they appear anywhere in its name.
var criticalWords = []string{"ENCRYPT", "ENCRYPTED", "ENCRYPTION", "TLS", "SSL", "CERT", "CERTIFICATE", "AUTH", "AUTHENTICATION", "JWT", "ROOT", "SECRET"}

// pathWords make a variable critical if its name has no other words, as in DATA_DIR.
var pathWords = []string{"SYSTEM", "LOCAL", "STORAGE", "DATA", "PATH", "DIR", "DATADIR", "DIRECTORY", "CONFIG", "ENV", "FILE"}

// isCritical reports whether a variable, given without its prefix, is critical.
func isCritical(suffix string) bool {
	words := strings.FieldsFunc(strings.ToUpper(suffix), func(r rune) bool { return r == '_' || r == '.' || r == '-' })
	onlyPathWords := len(words) > 0
	for _, word := range words {
		resembles := func(known string) bool { return isMisspelling(word, known) }
		if slices.ContainsFunc(criticalWords, resembles) {
			return true
		}
		onlyPathWords = onlyPathWords && slices.ContainsFunc(pathWords, resembles)
	}
	return onlyPathWords || slices.Contains([]string{"PATH", "SYSTEMPATH"}, strings.Join(words, ""))
}

// isMisspelling reports whether word equals known, swaps two adjacent letters of it, or is within a
// small edit distance. Three-letter words allow no edits, because too many other words would match.
func isMisspelling(word, known string) bool {
	for i := 1; i < len(word); i++ {
		if word[:i-1]+word[i:i+1]+word[i-1:i]+word[i+1:] == known {
			return true
		}
	}
	return distance(word, known) <= min(len(known)/4, 2)
}

// isOff reports whether a value switches something off.
func isOff(text string) bool {
	return isWord(strings.TrimSpace(text), "false", "0", "off", "no")
}

// checkPrefix refuses a critical setting whose prefix is misspelt or in lower case.
func (l *loader) checkPrefix(v variable) {
	prefix, suffix, _ := strings.Cut(strings.ToUpper(v.name), "_")
	known := byEnv[suffix] != nil || aliasByEnv[suffix] != "" || suffix == envConfigPath || suffix == envEnvPath
	if !known || v.text == "" || !isCritical(suffix) || isOff(v.text) {
		return
	}
	for _, meant := range []string{ownPrefix, referencePrefix} {
		if isMisspelling(prefix, strings.TrimSuffix(meant, "_")) {
			l.fail(ErrUnknown, "variable "+printable(v.name), "", v.where, "did you mean "+meant+suffix+"?")
		}
	}
}
