// Package evolution decides whether one schema can read what was written with another.
//
// The verdicts and the names of the rules are those that users know from Confluent's registry, and are listed in
// docs/reference/schema-compatibility.md. A check reads no clock: the same schemas give the same result on every node.
package evolution

import (
	"fmt"

	"galgo/internal/message/payload"
)

// Limits of a check.
const (
	StepsMax     = 5_000_000 // of a Budget, which is about a second
	DepthMax     = 10_000    // types that are compared within each other
	ConflictsMax = 50        // Further ones are not reported.
)

var (
	errSteps = fmt.Errorf("the compatibility check takes more than the limit of %d steps; simplify the schema, delete old versions, or use a mode that is not transitive", StepsMax)
	errDepth = fmt.Errorf("the compatibility check follows more than the limit of %d types within each other; simplify the schema", DepthMax)
)

// Conflict is one reason why a reader cannot read a writer's values.
type Conflict struct {
	Path   string // as in Order.lines[].price; empty for a whole schema without a name
	Rule   string // as in READER_FIELD_MISSING_DEFAULT_VALUE
	Detail string // what is wrong, and what to do
}

func (c Conflict) String() string {
	if c.Path == "" {
		return fmt.Sprintf("%s (%s)", c.Detail, c.Rule)
	}
	return fmt.Sprintf("%s: %s (%s)", c.Path, c.Detail, c.Rule)
}

// Budget limits the work of the checks that share it. The zero value is full.
type Budget struct {
	spent int
	err   error
}

// spend reports whether the check may go on. Once it may not, its findings are discarded.
func (b *Budget) spend(steps int) bool {
	if b.err == nil {
		if b.spent += steps; b.spent > StepsMax {
			b.err = errSteps
		}
	}
	return b.err == nil
}

// Conflicts returns why reader cannot read all that writer wrote, or nothing if it can. A type that is used in several
// places is reported at the first. The error is that of a limit, and means that there is no verdict.
func Conflicts(reader, writer *payload.Schema, budget *Budget) ([]Conflict, error) {
	v := new(verdict)
	switch format := reader.Format(); {
	case format != writer.Format():
		v.addf("", "SCHEMA_TYPE_CHANGED", "the reader is %s and the writer is %s; use another subject for another format", format, writer.Format())
	case format == payload.Avro:
		compareAvro(v, reader.Avro(), writer.Avro(), budget)
	case format == payload.Protobuf:
		compareProtobuf(v, reader.Protobuf(), writer.Protobuf(), budget)
	default:
		compareJSON(v, reader.JSONSchema(), writer.JSONSchema(), budget)
	}
	if budget.err != nil {
		return nil, budget.err
	}
	return v.appendConflicts(nil, nil, map[*verdict]bool{}), nil
}
