package search

import (
	"bytes"
	"unicode/utf8"

	"github.com/expr-lang/expr/ast"
)

const functionNames = "any, all, none, len, lower, string, float and type"

var functions = map[string]func(*Matcher, operand) operand{
	"len": func(m *Matcher, o operand) operand {
		if list := m.typed(o); list.kind == kindList {
			return m.integer(int64(m.length(list.data)))
		}
		if !o.isText() {
			return m.mismatch(o, kindList)
		}
		return m.integer(int64(utf8.RuneCount(o.data)))
	},
	"lower": func(m *Matcher, o operand) operand {
		if !o.isText() {
			return m.mismatch(o, kindText)
		}
		return m.computed(kindText, appendLower(m.results, o.data, false))
	},
	"string": func(_ *Matcher, o operand) operand {
		if !o.isNull() && o.kind != kindFailed {
			o.kind = kindText
		}
		return o
	},
	"float": func(m *Matcher, o operand) operand {
		if !isNumber(o.data) {
			return m.mismatch(o, kindNumber)
		}
		return operand{kindNumber, o.data}
	},
	"type": func(m *Matcher, o operand) operand {
		if o = m.typed(o); o.kind == kindFailed {
			return o
		}
		name := typeNames[o.kind]
		if o.kind == kindNumber && bytes.ContainsAny(o.data, ".eE") {
			name = "float"
		}
		return m.computed(kindText, append(m.results, name...))
	},
}

// typeNames are Expr's.
var typeNames = [...]string{kindMissing: "nil", kindNull: "nil", kindBool: "bool", kindNumber: "int", kindText: "string", kindList: "array", kindObject: "map"}

func (c *compiler) call(n *ast.BuiltinNode) term {
	function := functions[n.Name]
	switch {
	case (n.Name == "any" || n.Name == "all" || n.Name == "none") && len(n.Arguments) == 2:
		return c.quantifier(n.Name, n.Arguments[0], n.Arguments[1])
	case function == nil:
		return c.refuse(n, "filters have no function %s, only %s", n.Name, functionNames)
	case len(n.Arguments) != 1:
		return c.refuse(n, "%s takes one argument", n.Name)
	}
	argument := c.term(n.Arguments[0])
	return func(m *Matcher) operand { return function(m, argument(m)) }
}

func (c *compiler) quantifier(name string, over, body ast.Node) term {
	if predicate, ok := body.(*ast.PredicateNode); ok {
		body = predicate.Node
	}
	list, outer := c.term(over), c.list
	c.list = over
	test := c.condition(body)
	c.list = outer
	if holds := test; name == "all" {
		test = func(m *Matcher) verdict { return holds(m).not() }
	}
	return func(m *Matcher) operand {
		v := m.any(m.typed(list(m)), test)
		if name != "any" {
			v = v.not()
		}
		return v.operand()
	}
}

// any tests each element of a list as m.current. Null is an empty list.
func (m *Matcher) any(list operand, test condition) (v verdict) {
	if list.isNull() {
		return no
	}
	if list.kind != kindList {
		m.mismatch(list, kindList)
		return undecided
	}
	outer, held := m.current, len(m.results)
	m.elements(list.data, func(raw []byte) bool {
		m.current = m.fromJSON(raw)
		v, m.results = max(v, test(m)), m.results[:held]
		return v != yes && m.stepsLeft >= 0
	})
	m.current = outer
	return v
}
