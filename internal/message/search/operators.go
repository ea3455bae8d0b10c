package search

import (
	"bytes"
	"regexp"
	"regexp/syntax"
	"strconv"
	"strings"

	"github.com/expr-lang/expr/ast"

	"galgo/internal/api/when"
)

const operatorNames = "== != < <= > >= and or not in contains startsWith endsWith matches ??"

// Limits of the regular expressions of one search together. Parsing takes time by the first, and matching by the second.
const (
	patternBytesMax = 512
	patternSizeMax  = 2000
)

var textOperators = map[string]func(text, part []byte) bool{"contains": bytes.Contains, "startsWith": bytes.HasPrefix, "endsWith": bytes.HasSuffix}

func (c *compiler) binary(n *ast.BinaryNode) term {
	switch op := n.Operator; {
	case op == "and" || op == "&&":
		return c.connective(n, no)
	case op == "or" || op == "||":
		return c.connective(n, yes)
	case isNegation(n.Left):
		return c.refuse(n.Left, "not applies only to the term after it; write not (A %s B)", op)
	case comparisons[op] != 0:
		left, accepted, right := c.side(n.Left, n.Right), comparisons[op], c.side(n.Right, n.Left)
		return func(m *Matcher) operand { return m.compare(left(m), accepted, right(m)).operand() }
	case textOperators[op] != nil:
		test := textOperators[op]
		return c.onTexts(n, func(_ *Matcher, text, part []byte) verdict { return verdictOf(test(text, part)) })
	case op == "matches":
		return c.matches(n)
	case op == "in":
		return c.in(n)
	case op == "??":
		left, right := c.term(n.Left), c.term(n.Right)
		return func(m *Matcher) operand {
			if o := left(m); !o.isNull() {
				return o
			}
			return right(m)
		}
	}
	return c.refuse(n, `filters have no operator %s, only %s; write a name with such a sign as in value["order-id"]`, n.Operator, operatorNames)
}

// connective is "and" or "or". A decisive side makes a failure of the other irrelevant.
func (c *compiler) connective(n *ast.BinaryNode, decisive verdict) term {
	left, right := c.condition(n.Left), c.condition(n.Right)
	return func(m *Matcher) operand {
		v := left(m)
		if v != decisive {
			if other := right(m); other != decisive.not() {
				v = other
			}
		}
		return v.operand()
	}
}

// side compiles one side of a comparison. Text opposite a clock is a time.
func (c *compiler) side(n, opposite ast.Node) term {
	if o, ok := c.literal(opposite); ok && o.isText() && clocks[identifier(n)] != nil {
		return clocks[identifier(n)]
	}
	if text, ok := n.(*ast.StringNode); ok && clocks[identifier(opposite)] != nil {
		µs, err := when.Parse(identifier(opposite), text.Value, c.now)
		if err != nil {
			return c.refuse(n, "%v", err)
		}
		return constant(operand{kindNumber, strconv.AppendUint(nil, µs, 10)})
	}
	return c.term(n)
}

func (c *compiler) onTexts(n *ast.BinaryNode, test func(m *Matcher, left, right []byte) verdict) term {
	left, right := c.term(n.Left), c.term(n.Right)
	return func(m *Matcher) operand {
		switch a, b := left(m), right(m); {
		case !a.isText():
			return m.mismatch(a, kindText)
		case !b.isText():
			return m.mismatch(b, kindText)
		default:
			return test(m, a.data, b.data).operand()
		}
	}
}

func (c *compiler) matches(n *ast.BinaryNode) term {
	text, ok := n.Right.(*ast.StringNode)
	if !ok {
		return c.refuse(n, "matches takes a regular expression in quotes")
	}
	if strings.Contains(text.Value, "\b") {
		return c.refuse(text, `in quotes \b is a backspace; write \\b for the boundary of a word`)
	}
	if c.patternBytes += len(text.Value); c.patternBytes > patternBytesMax {
		return c.refuse(text, "the regular expressions have more than the limit of %d bytes", patternBytesMax)
	}
	tree, err := syntax.Parse(text.Value, syntax.Perl)
	if err != nil {
		return c.refuse(text, "%v", err)
	}
	size := patternSize(tree)
	if c.patternSize += size; c.patternSize > patternSizeMax {
		return c.refuse(text, "with their repetitions, the regular expressions have more than the limit of %d elements", patternSizeMax)
	}
	pattern, err := regexp.Compile(text.Value)
	if err != nil {
		return c.refuse(text, "%v", err)
	}
	return c.onTexts(n, func(m *Matcher, text, _ []byte) verdict {
		if !m.spend(int64(len(text)+1) * int64(size)) {
			return undecided
		}
		return verdictOf(pattern.Match(text))
	})
}

// patternSize estimates the instructions of a regular expression before they take memory.
func patternSize(r *syntax.Regexp) int {
	const runesPerInstruction = 64 // of a class such as \pL
	size := 1 + len(r.Rune)/runesPerInstruction
	if r.Op == syntax.OpLiteral {
		size = len(r.Rune)
	}
	for _, sub := range r.Sub {
		size += patternSize(sub) * max(r.Min, r.Max, 1)
	}
	return size
}

// in looks for a value in a list, or for a name in an object or the headers.
func (c *compiler) in(n *ast.BinaryNode) term {
	if list, ok := n.Right.(*ast.ArrayNode); ok {
		return c.oneOf(c.term(n.Left), list)
	}
	name, named := n.Left.(*ast.StringNode)
	if named && identifier(n.Right) == "headers" {
		return func(m *Matcher) operand { return exists(m.lastHeader(name.Value)) }
	}
	left, right := c.term(n.Left), c.term(n.Right)
	return func(m *Matcher) operand {
		sought, within := left(m), m.typed(right(m))
		if named && within.kind == kindObject {
			return exists(m.member(within.data, name.Value))
		}
		return m.any(within, func(m *Matcher) verdict { return m.equalsAgain(sought, m.current) }).operand()
	}
}

func exists(o operand) operand {
	if o.kind == kindFailed {
		return o
	}
	return verdictOf(o.kind != kindMissing).operand()
}

func (c *compiler) oneOf(left term, list *ast.ArrayNode) term {
	var choices []term
	for _, n := range list.Nodes {
		choices = append(choices, c.term(n))
	}
	return func(m *Matcher) operand {
		sought, v := left(m), no
		for i := 0; i < len(choices) && v != yes; i++ {
			v = max(v, m.equalsAgain(sought, choices[i](m)))
		}
		return v.operand()
	}
}

// equalsAgain pays for an operand that is compared many times.
func (m *Matcher) equalsAgain(sought, other operand) verdict {
	if !m.spend(int64(len(sought.data))) {
		return undecided
	}
	return m.compare(sought, equal, other)
}
