package partition

import (
	"galgo"
	"galgo/internal/storage/segment"
)

// Export is what a backup keeps of a partition. It leaves out producers and owner epochs, which mean nothing to the
// clients of another cluster. Any goroutine may read it.
type Export struct {
	*segment.Export
	First   uint64 // offset of the first message that polls return
	Offsets []ConsumerOffset
	// Thinned is Losses.Thinned if that is above First, and else 0.
	Thinned uint64

	Transactions TransactionState
	// Queues is the encoded queue.Table. It can be large, so only a pinned export has it.
	Queues []byte
}

type (
	// Manifest lists the segments of an Export.
	Manifest = segment.Manifest
	// SegmentInfo describes one of them.
	SegmentInfo = segment.Info
)

// NewRemoteExport returns the export of a replica on another node.
func NewRemoteExport(m Manifest, first uint64, offsets []ConsumerOffset, read segment.ReadFunc) *Export {
	return &Export{Export: segment.NewRemoteExport(m, read), First: first, Offsets: offsets}
}

// ConsumerOffset is the offset of the last message that a consumer has processed.
type ConsumerOffset struct {
	Kind   galgo.ConsumerKind
	Key    uint32
	Offset uint64
}

// Export returns the state at the last applied operation. With pin, it stays readable; see segment.NewExport.
func (m *Machine) Export(pin bool) *Export {
	x := &Export{Export: segment.NewExport(m.log.store, pin), First: m.log.first(), Transactions: m.Transactions.State()}
	if m.afterRemains() > x.First {
		x.Thinned = m.afterRemains()
	}
	for _, s := range m.consumers.sorted {
		x.Offsets = append(x.Offsets, ConsumerOffset{s.kind, s.key, s.offset})
	}
	if pin {
		x.Queues = m.Queues.Append(nil)
	}
	return x
}
