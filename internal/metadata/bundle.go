package metadata

import (
	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// A bundle runs its changes in order, each as if it were a separate request, and stops early at one
// of these limits. Its response shows how far it got, and the client sends the rest under a new
// request number. The limits affect the result of Apply, so they must never change.
const (
	// bundleResponseMax exceeds the size of the response to any one change, in bytes. A bundle
	// continues only while its reply can grow by that much and still be cached, because a retry
	// must learn the result of each change.
	bundleResponseMax = 1 << 10
	// bundleChangesMax stops a bundle once Output.Changes has this many entries. That limits the
	// consensus groups that one op creates or removes, and keeps the reply with its new partitions
	// within the smallest frame size.
	bundleChangesMax = 256
)

// loggedBundle is the body of schema.OperationBundle in the log. A part with a code was rejected by
// Admit, and that code is its response.
//
//	off  size  field
//	  0     1  version  1
//	  1     n  parts    as in a request, with the operations and bodies of the log
type loggedBundle schema.Bundle

func (parts loggedBundle) encode() []byte {
	return schema.Bundle(parts).Append([]byte{stored.BodyVersion})
}

func decodeLoggedBundle(body []byte) (loggedBundle, error) {
	r := stored.NewReader("bundle body", body)
	r.Version(stored.BodyVersion)
	if r.Err() != nil {
		return nil, r.Err()
	}
	parts, err := schema.DecodeBundle(r.Peek())
	return loggedBundle(parts), err
}

// noState is the empty view that the changes of a bundle are admitted against, at the current feature
// level. The current view would be wrong, because earlier changes of the bundle may alter what a later
// change refers to.
var noState = New().View()

// admitBundle admits each change. A rejected change stays in the bundle with its error code. If one
// change failed the whole request, a retry could be rejected although the first attempt has run.
func (v *View) admitBundle(parts schema.Bundle) ([]byte, error) {
	empty := *noState
	empty.s.level = v.s.level
	changesMembers := parts[0].Operation.ChangesMembers()
	if changesMembers && !v.s.level.Has(schema.BundledMembers) {
		return nil, galgo.Errorf(galgo.CodeInvalidCommand, "%s", schema.BundledMembers.Refusal())
	}
	for i, p := range parts {
		refused := p.Code == galgo.CodeInvalidOptionValue // by the broker, for the settings of its node
		if !p.Operation.Bundles() || p.Code != galgo.CodeOK && !refused {
			return nil, galgo.Errorf(galgo.CodeInvalidCommand, "part %d of a bundle is %v with code %d: the operation is not allowed in a bundle, or the code is not 0", i, p.Operation, p.Code)
		}
		if p.Operation.ChangesMembers() != changesMembers {
			return nil, galgo.Errorf(galgo.CodeInvalidCommand, "part %d of a bundle is %v: joins and leaves share a bundle with no other change", i, p.Operation)
		}
		parts[i].Operation = schema.Logged(p.Operation)
		if refused {
			continue
		}
		var err error
		if _, parts[i].Body, err = Admit(&empty, p.Operation, p.Body); err != nil {
			parts[i].Code = codeOf(err)
		}
	}
	return loggedBundle(parts).encode(), nil
}

func (m *Machine) runBundle(c call, parts loggedBundle) (all result) {
	all.payload = make([]byte, 0, 64*len(parts)) // enough for responses about streams with short names
	placed := c.placement
	for i, p := range parts {
		c.placement = placed[min(i, len(placed)):]
		res := rejected(p.Code)
		if p.Code == galgo.CodeOK {
			res = m.runBounded(p.Operation, m.handler(&Input{Op: c.op, Operation: p.Operation, Body: p.Body}), c)
		}
		if res.unplaced { // The primary chooses again when the client sends the rest.
			if i == 0 {
				return res
			}
			break
		}
		all.payload = schema.Part{Operation: p.Operation, Code: res.code, Body: res.payload}.Append(all.payload)
		all.changes = append(all.changes, res.changes...)
		if len(all.payload) > ReplyMax-bundleResponseMax || len(all.changes) >= bundleChangesMax {
			break
		}
	}
	return all
}

// bundleStartsMax is the size from which BundleWithStarts ends a bundle.
const bundleStartsMax = 64 << 10

// BundleWithStarts is CreateGroupWithStarts for the parts of an admitted bundle. It leaves out the last ones, which the client
// then sends again, if the starts grow too long, or if an earlier part may give the name of their topic to another.
func (v *View) BundleWithStarts(body []byte, first func(*Partition) uint64) []byte {
	parts, _ := decodeLoggedBundle(body) // The admission has encoded it.
	added, namesMayMove := 0, false
	for i, p := range parts {
		createsGroup := p.Operation == schema.OperationCreateConsumerGroup && p.Code == galgo.CodeOK
		if added >= bundleStartsMax || createsGroup && namesMayMove {
			return parts[:i].encode()
		}
		namesMayMove = namesMayMove || freesName(p.Operation)
		if createsGroup {
			parts[i].Body = v.CreateGroupWithStarts(p.Body, first)
			added += len(parts[i].Body) - len(p.Body)
		}
	}
	if added == 0 {
		return body
	}
	return parts.encode()
}

func freesName(op schema.Operation) bool {
	return op == schema.OperationUpdateStream || op == schema.OperationDeleteStream || op == schema.OperationUpdateTopic || op == schema.OperationDeleteTopic
}
