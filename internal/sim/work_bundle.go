package sim

import (
	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// bundle sometimes appends more random metadata changes to a change, so that one request carries
// them all.
func (r *changeRecord) bundle(kind work) {
	c := r.client
	if !c.w.plan.work.bundles || !r.op.Bundles() || c.w.tier != nil && c.w.loadEnded || oneIn(c.rng, 3) {
		return
	}
	if r.op.ChangesMembers() && !c.w.model.metadata.View().Level().Has(schema.BundledMembers) {
		return
	}
	parts := schema.Bundle{{Operation: r.op, Body: r.body}}
	r.parts = []changeInput{r.input}
	for range c.rng.IntN(4) {
		in, op, body := c.drawChange(pick(c.rng, workCreate, workCreate, workCreate, workRemove, workRename, workGroup, kind))
		if op.Bundles() && op.ChangesMembers() == r.op.ChangesMembers() {
			parts, r.parts = append(parts, schema.Part{Operation: op, Body: body}), append(r.parts, in)
		}
	}
	r.op, r.body = schema.OperationBundle, parts.Append(nil)
	c.w.cover.Bundles++
}

// outcome is an executed change with its result code.
type outcome struct {
	input changeInput
	code  galgo.Code
}

// outcomes decodes the results of a request from the output of its op.
func (r *changeRecord) outcomes(out *metadata.Output) (all []outcome, err error) {
	code, payload, err := schema.SplitResult(out.Body)
	if r.op != schema.OperationBundle || err != nil {
		return []outcome{{r.input, code}}, err
	}
	answers, err := schema.DecodeBundle(payload)
	for i, a := range answers {
		all = append(all, outcome{r.parts[i], a.Code})
	}
	return all, err
}
