package search

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/file"
	"github.com/expr-lang/expr/parser"
	"github.com/expr-lang/expr/parser/lexer"
)

// Limits of the expressions of one search together.
const (
	expressionBytesMax = 4096
	termsMax           = 1000
)

// Limits for one message. A step is about the work of reading one byte.
const (
	stepsBase      = 1 << 24
	stepsPerByte   = 32 // of the message
	stepsPerTerm   = 16
	resultsBase    = 64 << 10
	resultsPerByte = 4
)

// term is a compiled part of an expression.
type term func(*Matcher) operand

// condition is a term that is true or false.
type condition func(*Matcher) verdict

// compiler turns Expr's syntax tree into terms, which read the bytes of a message in place. It keeps the first error,
// after which its results must not be called.
type compiler struct {
	filter *Filter
	now    time.Time
	source []rune
	list   ast.Node // whose elements # stands for
	err    error

	bytes, terms, patternBytes, patternSize int // used so far
}

func (c *compiler) refuse(at ast.Node, format string, args ...any) term {
	c.err = cmp.Or(c.err, fmt.Errorf("at character %d: %s", at.Location().From+1, fmt.Sprintf(format, args...)))
	return nil
}

func (c *compiler) compile(text string) (condition, error) {
	if c.bytes += len(text); c.bytes > expressionBytesMax {
		return nil, fmt.Errorf("has %d bytes, want at most %d", c.bytes, expressionBytesMax)
	}
	c.source = []rune(text)
	tree, err := parser.Parse(withoutLongIntegers(text))
	if e, ok := errors.AsType[*file.Error](err); ok {
		err = fmt.Errorf("at character %d: %.200s", e.From+1, e.Message)
	}
	if err != nil {
		return nil, fmt.Errorf(`%w; write it like value.status == "paid" and value.items[0].price >= 10`, err)
	}
	compiled := c.condition(tree.Node)
	return compiled, c.err
}

// withoutLongIntegers writes as a float of the same length each integer that Expr would refuse as too large. The
// compiler takes the digits of numbers from the source.
func withoutLongIntegers(text string) string {
	tokens, _ := lexer.Lex(file.NewSource(text)) // The parser reports the error.
	letters := []rune(text)
	for _, t := range tokens {
		if _, err := strconv.Atoi(t.Value); t.Kind == lexer.Number && err != nil && isDigits([]byte(t.Value)) {
			const exponent = "e2" // in place of the last two digits
			copy(letters[t.To-len(exponent):], []rune(exponent))
		}
	}
	return string(letters)
}

// spend reports whether the limits for one message allow so many more steps.
func (m *Matcher) spend(steps int64) bool {
	if steps > m.stepsLeft || len(m.results) > m.resultsMax {
		m.abort(tooCostly)
		return false
	}
	m.stepsLeft -= steps
	return true
}

// term compiles a node. Each term pays for the bytes of its result, which covers whatever reads them in linear time.
func (c *compiler) term(n ast.Node) term {
	if c.terms++; c.terms > termsMax || c.err != nil {
		return c.refuse(n, "the filter has more than the limit of %d terms", termsMax)
	}
	evaluate := c.unmetered(n)
	return func(m *Matcher) operand {
		if m.spend(stepsPerTerm) {
			if o := evaluate(m); o.kind != kindFailed && m.spend(int64(len(o.data))) {
				return o
			}
		}
		m.blame(n)
		return undecided.operand()
	}
}

func (c *compiler) condition(n ast.Node) condition {
	if o, ok := c.literal(n); ok && o.kind != kindBool {
		c.refuse(n, `%s is no condition; compare it, as in value.status in ["new", "paid"]`, kindNames[o.kind])
	}
	evaluate := c.term(n)
	return func(m *Matcher) verdict {
		held := len(m.results)
		o := m.typed(evaluate(m))
		m.results = m.results[:held]
		if o.isNull() || o.kind == kindBool {
			return verdictOf(string(o.data) == "true")
		}
		m.mismatch(o, kindBool)
		m.blame(n)
		return undecided
	}
}

// mismatch is the result of an operation whose operand has the wrong type. Null and failures pass through.
func (m *Matcher) mismatch(got operand, want kind) operand {
	if got.isNull() || got.kind == kindFailed {
		return got
	}
	return m.fail("has ", kindNames[got.kind], " where it needs ", kindNames[want])
}

func constant(o operand) term { return func(*Matcher) operand { return o } }

func (c *compiler) unmetered(node ast.Node) term {
	if o, ok := c.literal(node); ok {
		return constant(o)
	}
	switch n := node.(type) {
	case *ast.IdentifierNode:
		return c.variable(n)
	case *ast.PointerNode:
		if n.Name == "" {
			return func(m *Matcher) operand { return m.current }
		}
	case *ast.ChainNode:
		return c.term(n.Node)
	case *ast.MemberNode:
		return c.path(n)
	case *ast.UnaryNode:
		if isNegation(n) {
			inner := c.condition(n.Node)
			return func(m *Matcher) operand { return inner(m).not().operand() }
		}
	case *ast.BinaryNode:
		return c.binary(n)
	case *ast.BuiltinNode:
		return c.call(n)
	case *ast.ArrayNode:
		return c.refuse(n, "a list can only follow the operator in")
	}
	return c.refuse(node, "filters have only the operators %s, and the functions %s", operatorNames, functionNames)
}

func isNegation(node ast.Node) bool {
	n, ok := node.(*ast.UnaryNode)
	return ok && (n.Operator == "not" || n.Operator == "!")
}

func (c *compiler) literal(node ast.Node) (_ operand, ok bool) {
	switch n := node.(type) {
	case *ast.NilNode:
		return operand{kind: kindNull}, true
	case *ast.IdentifierNode:
		return operand{kind: kindNull}, n.Value == "null"
	case *ast.BoolNode:
		return verdictOf(n.Value).operand(), true
	case *ast.StringNode:
		return operand{kindText, []byte(n.Value)}, true
	case *ast.IntegerNode:
		return operand{kindNumber, []byte(strconv.Itoa(n.Value))}, true
	case *ast.FloatNode:
		return operand{kindNumber, []byte(strings.ReplaceAll(string(c.source[n.Location().From:n.Location().To]), "_", ""))}, true
	case *ast.UnaryNode:
		if o, ok := c.literal(n.Node); ok && o.kind == kindNumber {
			o.data = append([]byte(n.Operator), o.data...)
			return o, isNumber(o.data)
		}
	}
	return operand{}, false
}
