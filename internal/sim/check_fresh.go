package sim

// Fresh implements backend.Backend. It checks that the view has every op that any node had applied before the call, and so
// every one that was acknowledged.
func (b *checkedBackend) Fresh(done func(ok bool)) {
	n := b.n
	due := n.w.model.metadata.View().Op()
	b.Backend.Fresh(func(ok bool) {
		if ok && n.process == b.process && b.View().Op() < due {
			n.w.fail("fresh", "%v takes its metadata at op %d for fresh, but op %d was applied before the call", n, b.View().Op(), due)
		}
		done(ok)
	})
}
