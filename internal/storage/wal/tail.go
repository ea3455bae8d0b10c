package wal

import "fmt"

// verdict says where the log ends, and why: cleanly, at a torn write, which Open truncates, or at
// corruption, for which Open refuses the log.
type verdict struct {
	index  int      // of the file that the log ends in
	end    int64    // offset in that file
	before Position // end of the previous file, if end is at the first record
	torn   bool     // there are remains of an incomplete write
	bytes  int64    // from end to the end of the last frame after it
	frames int      // readable frames at or after end
	stop   Position // where the scan stopped; set by Log.scan
	synced Position // the highest sync marker in the frames after end
	damage *Error   // nil unless durable data was lost
}

// frameSummary describes the frames that a search of the rest of a file found.
type frameSummary struct {
	frames int
	synced Position // sync marker of the first frame
	high   Position // the highest sync marker
	end    int64    // of the last frame
}

// summarize searches a file from an offset on.
func (s *scanner) summarize(f *file, from int64) (frameSummary, error) {
	var r frameSummary
	err := s.search(f, from, func(fr frame) bool {
		r.frames++
		if r.frames == 1 {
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

// classifyTail decides whether the bytes after the last valid record may be truncated. index and
// flt say where walk stopped.
//
// If a later frame has a sync marker beyond that position, the bytes were durable once and are now
// corrupt: verdict.damage is set, and Open refuses the log. Without such a marker they are treated
// as a torn write that was never acknowledged. See "Torn or corrupt" in the package comment.
func (s *scanner) classifyTail(index int, flt *fault) (verdict, error) {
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
		last = i
		if high.Less(r.high) {
			high = r.high
		}
	}
	if last == index {
		v := verdict{index: index, end: flt.at, bytes: max(0, here.end-flt.at), frames: here.frames, torn: flt.trace || here.frames > 0}
		return v.withFault(flt, flt.position().Less(high), high), nil
	}
	// A later file has frames, and a file is started only after the previous one is synced. So
	// either this file ended here and the first write to the next one is torn, or this file had
	// more records and they are corrupt.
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

// withFault adds the fault to the verdict if it is corruption.
func (v verdict) withFault(flt *fault, damage bool, high Position) verdict {
	v.synced = high
	if damage {
		v.damage = flt.asError(fmt.Sprintf("a later record's sync marker shows that the log was synced up to %v", high))
	}
	return v
}

// faultInNextFile returns the fault at the start of the next file if the current file really ended
// where walk stopped, and nil if it had more records. The sync marker of the next file's first
// frame says where the current file ended. If that frame is lost, the file is taken to have ended
// here unless remains of a record follow.
func (s *scanner) faultInNextFile(index int, flt *fault, beyond frameSummary) (*fault, error) {
	ended := flt.position() == beyond.synced || beyond.synced.File != flt.file.sequence && !flt.trace
	if !ended {
		return nil, nil
	}
	_, next, err := s.read(s.files[index+1], blockSize)
	return next, err
}
