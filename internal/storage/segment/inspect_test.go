package segment

import (
	"reflect"
	"strings"
	"testing"

	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk/memdisk"
)

// A corrupt log or index is in the report, up to where the log is valid. Nothing is changed. An
// index that is shorter than its header is reported too.
func TestInspectSegment(t *testing.T) {
	r, d := checkpointedRig(t)
	seg := r.st.segments[1]
	records := 0
	report, err := Inspect(d, seg.logName, nil, func(i RecordInfo) { records++ })
	want := Report{
		Name: Name{Base: seg.base}, File: seg.logName, Size: seg.size, ValidBytes: seg.size, Partition: testPartition,
		Records: uint64(records), Messages: seg.messages(), Last: seg.last,
		FirstTime: report.FirstTime, LastTime: seg.time, IndexEntries: int(seg.entries()), Keys: map[cipher.ID]uint64{{}: uint64(records)},
	}
	if err != nil || !reflect.DeepEqual(report, want) || records < 2 {
		t.Fatalf("report %+v, %v\nwant %+v", report, err, want)
	}
	good := d.Bytes(seg.logName)
	corrupt := func(what string, log []byte, check func(Report) bool) {
		t.Helper()
		left := d.Clone()
		left.Put(seg.logName, log)
		before := left.Clone()
		report, err := Inspect(left, seg.logName, nil, nil)
		if err != nil || !check(report) {
			t.Fatalf("%s: %+v, %v", what, report, err)
		}
		if diff := memdisk.Diff(before, left); diff != "" {
			t.Fatalf("%s: the look changed the disk: %s", what, diff)
		}
	}
	corrupt("cut", good[:len(good)-1], func(r Report) bool {
		return r.Problem != nil && r.ValidBytes < r.Size && strings.Contains(r.Problem.Error(), seg.logName)
	})
	corrupt("garbage behind", append(append([]byte{}, good...), 1, 2, 3), func(r Report) bool { return r.Problem != nil && r.ValidBytes == seg.size })
	corrupt("zeros behind", append(append([]byte{}, good...), make([]byte, 9000)...), func(r Report) bool {
		return r.Problem == nil && r.Zeros && r.ValidBytes == seg.size
	})
	flipped := append([]byte{}, good...)
	flipped[300] ^= 1
	corrupt("flipped", flipped, func(r Report) bool { return r.Problem != nil && r.ValidBytes == 0 && r.IndexProblem != "" })
	corrupt("empty", nil, func(r Report) bool { return r.Problem == nil && r.Records == 0 })

	index := d.Bytes(seg.indexName)
	for what, b := range map[string][]byte{"index cut": index[:len(index)-3], "index of another": d.Bytes(r.st.segments[0].indexName), "index empty": nil} {
		d.Put(seg.indexName, b)
		if report, err := Inspect(d, seg.logName, nil, nil); err != nil || report.IndexProblem == "" || report.Problem != nil {
			t.Fatalf("%s: %+v, %v", what, report, err)
		}
	}
	d.Delete(seg.indexName)
	if report, err := Inspect(d, seg.logName, nil, nil); err != nil || report.IndexProblem == "" {
		t.Fatalf("index missing: %+v, %v", report, err)
	}
	if _, err := Inspect(d, seg.indexName, nil, nil); err == nil {
		t.Fatal("an index was taken for a log")
	}
}
