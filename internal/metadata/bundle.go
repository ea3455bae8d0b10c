package metadata

import (
	"galgo"
	"galgo/internal/metadata/schema"
)

// A bundle runs its changes in order, each as if it came alone, and ends early at one of these bounds. Its answer
// tells how far it came; the client sends the rest again under a new number. Neither bound may ever change.
const (
	// bundleResponseMax is more than the answer to one change takes, in bytes. A bundle goes on only while the client
	// table has that much left for its reply: a repeated bundle must learn the outcome of each change.
	bundleResponseMax = 1 << 10
	// bundleChangesMax is from how many entries of Output.Changes on a bundle ends. That bounds the groups that an op makes and
	// removes, and keeps the reply with its new partitions within the smallest frame.
	bundleChangesMax = 256
)

// loggedBundle is the body of schema.OperationBundle in the log. A part with a code was refused by Admit, and
// that code is its answer.
//
//	off  size  field
//	  0     1  version  1
//	  1     n  parts    as in a request, with the operations and bodies of the log
type loggedBundle schema.Bundle

func (parts loggedBundle) encode() []byte {
	return schema.Bundle(parts).Append([]byte{internalVersion})
}

func decodeLoggedBundle(body []byte) (loggedBundle, error) {
	r := reader{part: "bundle body", b: body}
	if r.version(internalVersion); r.err != nil {
		return nil, r.err
	}
	parts, err := schema.DecodeBundle(body[r.off:])
	return loggedBundle(parts), err
}

// noState is what the changes of a bundle are admitted against: those before a change may alter what it is about.
var noState = New().View()

// admitBundle admits each change. One that is refused stays in the bundle with its code: were the whole request refused
// for it, a repeated bundle could be refused although the first has run.
func admitBundle(parts schema.Bundle) ([]byte, error) {
	for i, p := range parts {
		if !p.Operation.Bundles() || p.Code != galgo.CodeOK {
			return nil, galgo.Errorf(galgo.CodeInvalidCommand, "part %d of a bundle is %v with code %d", i, p.Operation, p.Code)
		}
		parts[i].Operation = schema.Logged(p.Operation)
		var err error
		if _, parts[i].Body, err = Admit(noState, p.Operation, p.Body); err != nil {
			parts[i].Code = codeOf(err)
		}
	}
	return loggedBundle(parts).encode(), nil
}

func (m *Machine) runBundle(c call, parts loggedBundle) (all result) {
	for _, p := range parts {
		res := rejected(p.Code)
		if p.Code == galgo.CodeOK {
			res = m.runBounded(p.Operation, m.handler(&Input{Op: c.op, Operation: p.Operation, Body: p.Body}), c)
		}
		all.payload = schema.Part{Operation: p.Operation, Code: res.code, Body: res.payload}.Append(all.payload)
		all.changes = append(all.changes, res.changes...)
		if len(all.payload) > ReplyMax-bundleResponseMax || len(all.changes) >= bundleChangesMax {
			break
		}
	}
	return all
}
