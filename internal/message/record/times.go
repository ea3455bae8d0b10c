package record

import (
	"bytes"
	"errors"
	"math"

	"galgo"
)

// ErrTimesApart is the error of FitTimes.
var ErrTimesApart = errors.New("the times of the messages for one partition are over 71 minutes apart, and the headers of an earlier one are not a list that could hold its time")

// FitTimes changes messages so that one batch can hold them. As with a Kafka batch, a time that is too long before the
// newest one moves into the user headers, in ms. A message without a time gets the earliest that the batch can hold.
func FitTimes(messages []galgo.Message) error {
	var newest uint64
	for i := range messages {
		newest = max(newest, messages[i].Timestamp)
	}
	oldest := newest - min(newest, math.MaxUint32)
	var r Record
	for i := range messages {
		m := &messages[i]
		if m.Timestamp >= oldest {
			continue
		}
		if r.Read(m.UserHeaders); m.Timestamp > 0 && !r.Timed {
			if !IsList(m.UserHeaders) {
				return ErrTimesApart
			}
			others, _ := CutKey(m.UserHeaders)
			w := Writer{Bytes: append(make([]byte, 0, len(m.UserHeaders)+TimeSize), others...)}
			w.Time(int64(m.Timestamp / 1000))
			m.UserHeaders = append(w.Bytes, m.UserHeaders[len(others):]...)
		}
		m.Timestamp = oldest
	}
	return nil
}

// MayHaveTime reports whether Record.Read can find a time in user headers. It is far faster than that.
func MayHaveTime(headers []byte) bool {
	return len(headers) >= TimeSize && bytes.Contains(headers, []byte(nameTime))
}
