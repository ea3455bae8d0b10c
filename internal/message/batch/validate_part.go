package batch

import "github.com/zeebo/xxh3"

// ValidatePart is Validate, except that it verifies the checksums of the frames from..to-1 only.
func (b Batch) ValidatePart(from, to uint32) error {
	if err := b.ValidateLayout(); err != nil {
		return err
	}
	if got, want := b.Checksum(), b.checksum(); got != want {
		return headerFault(faultChecksum, got, want)
	}
	it := b.Frames()
	for n := uint32(0); n < to && it.Next(); n++ {
		if n < from {
			continue
		}
		if got, want := it.Frame().Checksum(), xxh3.Hash(it.Frame()[8:]); got != want {
			return &Error{Reason: faultChecksum, Frame: it.Index(), Got: got, Want: want}
		}
	}
	return nil
}
