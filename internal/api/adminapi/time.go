package adminapi

import "time"

// Time is a time whose JSON has a fixed width, so that times sort as text.
type Time struct{ time.Time }

func (t Time) MarshalJSON() ([]byte, error) {
	return t.UTC().AppendFormat(nil, `"2006-01-02T15:04:05.000000Z"`), nil
}

// TimeOf converts µs since the epoch.
func TimeOf(µs uint64) Time { return Time{time.UnixMicro(int64(µs))} }
