package segment

// ReadAhead reads what a consumer will probably poll next, while it is busy with the answer before. It saves that poll the
// reading, and decides nothing: the poll is planned as any other, and gets these messages only if its own plan would read
// the very same. Committed batches of a segment never change.
type ReadAhead struct {
	plan  Plan // has one span
	bytes int  // that the request allows; the plan may take fewer
	reply Reply
	whole bool // the reply is all that the request takes, whatever lies behind it
}

// Follow plans the request of p once more, behind the messages that p has read into r, for at most limit bytes. It returns
// false unless those came from one sound file.
func (a *ReadAhead) Follow(p *Plan, r *Reply, limit int) bool {
	a.Reset()
	next := r.Last + 1
	switch {
	case r.Count == 0, len(p.spans) == 0, !p.plain(&p.spans[0]):
		return false
	case len(p.spans) > 1 && next >= p.spans[1].seg.base, len(p.memory) > 0 && next >= p.memory[0].base:
		return false
	}
	a.plan = Plan{cfg: p.cfg, want: target{value: next}, count: p.count, bytes: min(p.bytes, limit), spans: append(a.plan.spans, p.spans[0])}
	a.bytes = p.bytes
	return true
}

// Read reads and verifies the messages, on any goroutine, and reports whether they can serve a poll. A fault is left
// to the poll, which meets it too.
func (a *ReadAhead) Read() bool {
	full, err := a.plan.readSpan(0, &a.reply)
	a.whole = err == nil && full && (a.plan.bytes == a.bytes || a.reply.Count == a.plan.count)
	return a.whole
}

// Serve does the work of p.Read(r), if the messages that were read ahead are its outcome.
func (a *ReadAhead) Serve(p *Plan, r *Reply) bool {
	if !a.whole || len(p.spans) == 0 || p.spans[0].seg != a.plan.spans[0].seg || !p.plain(&p.spans[0]) {
		return false
	}
	if p.want != a.plan.want || p.count != a.plan.count || p.bytes != a.bytes {
		return false
	}
	*r, a.reply, a.whole = a.reply, *r, false
	return true
}

// Reset forgets plan and messages, and keeps the buffers for the next use.
func (a *ReadAhead) Reset() {
	a.plan.Reset()
	a.reply.reset()
	a.whole = false
}
