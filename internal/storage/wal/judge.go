package wal

import "fmt"

// verdict says where the log ends, and whether it ends there because of a torn
// write (cut it), because of damage (refuse the log), or because nothing follows.
type verdict struct {
	index  int      // of the file that the log ends in
	end    int64    // offset in that file
	before Position // end of the file before, if end is at the first record
	torn   bool     // there are remains of a write that was not finished
	bytes  int64    // from end to the end of the last frame behind it
	frames int      // readable frames at or behind end
	stop   Position // where reading has stopped; set by Log.scan
	synced Position // the most that a frame behind end knows as synced
	damage *Error   // nil unless something that was durable is gone
}

// frameSummary describes the frames that a search of the rest of a file found.
type frameSummary struct {
	frames int
	synced Position // of the first frame
	high   Position // the highest "synced"
	end    int64    // of the last frame
}

// summarize searches a file from an offset on.
func (s *scanner) summarize(f *file, from int64) (frameSummary, error) {
	var r frameSummary
	err := s.search(f, from, func(fr frame) bool {
		if r.frames++; r.frames == 1 {
			r.synced = fr.synced
		}
		if r.high.Less(fr.synced) {
			r.high = fr.synced
		}
		r.end = fr.at + fr.size()
		return true
	})
	return r, err
}

// judge decides whether what lies behind the last readable record may be cut.
// index and flt are where walk stopped.
//
// If a later record says that the log was synced beyond that place, the place was
// durable once and is damaged: verdict.damage is set, and Open refuses. Without such
// a record nobody was told that the bytes are there. They are the rest of a torn write,
// and Open cuts them.
func (s *scanner) judge(index int, flt *fault) (verdict, error) {
	here, err := s.summarize(s.files[index], flt.at)
	if err != nil {
		return verdict{}, err
	}
	last, beyond, high := index, frameSummary{}, here.high
	for i := index + 1; i < len(s.files); i++ {
		r, err := s.summarize(s.files[i], blockSize)
		if err != nil {
			return verdict{}, err
		}
		if r.frames == 0 {
			continue
		}
		if last == index {
			beyond = r
		}
		if last = i; high.Less(r.high) {
			high = r.high
		}
	}
	if last == index {
		v := verdict{index: index, end: flt.at, bytes: max(0, here.end-flt.at), frames: here.frames, torn: flt.trace || here.frames > 0}
		return v.withFault(flt, flt.position().Less(high), high), nil
	}
	// There are frames in a later file, and the next file is begun only when the one
	// before is synced. So either this file ended here, and the first write into the
	// next one is torn; or more records were here, and are damaged.
	v := verdict{index: index + 1, end: blockSize, before: flt.position(), bytes: beyond.end - blockSize, frames: beyond.frames, torn: true}
	next, err := s.faultInNextFile(index, flt, beyond)
	if err != nil {
		return verdict{}, err
	}
	if next == nil {
		return v.withFault(flt, true, high), nil
	}
	return v.withFault(next, next.position().Less(high), high), nil
}

// withFault adds the fault to the verdict if it is damage.
func (v verdict) withFault(flt *fault, damage bool, high Position) verdict {
	v.synced = high
	if damage {
		v.damage = flt.asError(fmt.Sprintf("a later record witnesses that the log was synced up to %v", high))
	}
	return v
}

// faultInNextFile returns the fault at the beginning of the next file, if the current file
// ended where walk stopped; nil if more records were there. The first frame of the next
// file says where the current one ended. If that frame is gone, the current file ended
// here when no remains of a record follow.
func (s *scanner) faultInNextFile(index int, flt *fault, beyond frameSummary) (*fault, error) {
	ended := flt.position() == beyond.synced || beyond.synced.File != flt.file.sequence && !flt.trace
	if !ended {
		return nil, nil
	}
	_, next, err := s.read(s.files[index+1], blockSize)
	return next, err
}
