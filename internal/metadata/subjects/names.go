package subjects

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"galgo/internal/api/topicname"
)

// NameMax limits the name of a subject with its context, and that of a reference, in bytes.
const NameMax = 1024

// Name is a subject in its context. Without a Subject it stands for the context as a whole.
type Name struct {
	Context string // without its leading dot; empty for the default context
	Subject string
}

// Global has the settings that all contexts inherit. It holds no subjects.
var Global = Name{Context: "__GLOBAL"}

// ParseName reads "subject", ":.context:subject" or ":.context:". It does not validate them; see [Name.Check].
func ParseName(text string) Name { return NameIn("", text) }

// NameIn is ParseName for a text that belongs to a context unless it names its own.
func NameIn(context, text string) Name {
	if rest, qualified := strings.CutPrefix(text, ":."); qualified {
		context, text, _ = strings.Cut(rest, ":")
	}
	return Name{context, text}
}

// String returns the name as ParseName reads it.
func (n Name) String() string {
	if n.Context == "" {
		return n.Subject
	}
	return ":." + n.Context + ":" + n.Subject
}

// Check refuses a name that can be neither a subject nor a context.
func (n Name) Check() error {
	switch {
	case len(n.String()) > NameMax:
		return Errorf(InvalidSubject, "the subject %.50q... is longer than the limit of %d bytes", n, NameMax)
	case strings.ContainsFunc(n.Context, func(c rune) bool { return !topicname.IsLegalRune(c) }):
		return Errorf(InvalidSubject, "the context of %q may have only ASCII letters, digits, dots, hyphens and underscores", n)
	case !utf8.ValidString(n.Subject) || strings.ContainsFunc(n.Subject, unicode.IsControl):
		return Errorf(InvalidSubject, "the subject %q has a control character, or is not UTF-8", n)
	case n.Subject == Global.Context, n.Subject == "*", n.Subject != "" && n.Context == Global.Context,
		strings.HasPrefix(n.Subject, ":."), strings.HasPrefix(n.Subject, ":*:"):
		return Errorf(InvalidSubject, "the name %q is reserved; choose another subject", n)
	}
	return nil
}

// CheckSubject is Check, and also refuses a context.
func (n Name) CheckSubject() error {
	if n.Subject == "" {
		return Errorf(InvalidSubject, "the name %q has no subject; want one such as orders-value", n)
	}
	return n.Check()
}

// Topic returns the topic of a subject that is named as serializers do it: TOPIC-value, TOPIC-key or TOPIC-RECORD.
// The name of a record has no hyphen, so there is at most one such topic.
func (n Name) Topic() (topic string, ok bool) {
	at := strings.LastIndexByte(n.Subject, '-')
	return n.Subject[:max(at, 0)], at > 0
}

// key sorts by context, and then by subject. Stored names have no zero byte.
func (n Name) key() string { return n.Context + "\x00" + n.Subject + "\x00" }

// Describe says in an error whether the name is a subject or a context.
func (n Name) Describe() string {
	if n.Subject == "" {
		return fmt.Sprintf("context %.300q", "."+n.Context)
	}
	return fmt.Sprintf("subject %.300q", n)
}
