package broker

// Usage is how much of a limited thing is taken.
type Usage struct {
	Used, Limit int64
	Waits       uint64 // how often somebody has waited for it since the start
}

// Usage tells of the places for connections, and of the bytes of the budget.
func (b *Broker) Usage() (places, budget Usage) { return b.slots.usage(), b.budget.Usage() }

// sampleLimits returns the limit of connections, and those of the metadata and the partitions.
func (b *Broker) sampleLimits() []Limit {
	places := b.slots.usage()
	limits := append(b.metadataLimits(), b.partitionLimits()...)
	return append(limits, Limit{Name: LimitConnections, Used: uint64(places.Used), Max: uint64(places.Limit)})
}
