package batch

import "github.com/zeebo/xxh3"

// ValidateOutline checks a batch as Validate does, but for the content of its frames. Who needs
// only some of them goes on with ValidateFrames.
func (b Batch) ValidateOutline() error {
	if err := b.ValidateLayout(); err != nil {
		return err
	}
	if got, want := b.Checksum(), b.checksum(); got != want {
		return headerFault(faultChecksum, got, want)
	}
	return nil
}

// ValidateFrames checks the frames from..to-1 of a batch whose outline is valid.
func (b Batch) ValidateFrames(from, to uint32) error {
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
