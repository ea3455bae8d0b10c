package iggyapi

import (
	"maps"
	"net/http"
	"slices"
	"time"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/protocol/httpapi"
)

var snapshotTypes = map[string][]broker.Section{
	"All": broker.Sections(), "FilesystemOverview": {broker.SectionFilesystem}, "ProcessList": {broker.SectionProcesses},
	"ResourceUsage": {broker.SectionResources}, "Test": {broker.SectionTest}, "ServerLogs": {broker.SectionLogs}, "ServerConfig": {broker.SectionConfig},
}

func snapshot(r *httpapi.Request) error {
	p := paramsOf(r)
	sections, compress := readSnapshotBody(p)
	if p.err != nil {
		return p.err
	}
	r.ReleaseMemory() // building the archive waits for memory
	q := r.Conn.QueryNode(r.Context(), r.Session)
	defer q.Done()
	archive, code := q.Snapshot(sections, compress)
	if code != galgo.CodeOK {
		return r.Refusal(code)
	}
	r.Writer().Header().Set("Content-Disposition", `attachment; filename="iggy_snapshot_`+time.Now().UTC().Format("20060102_150405")+`.zip"`)
	return r.Bytes(http.StatusOK, "application/zip", archive)
}

func readSnapshotBody(p *params) (sections []broker.Section, compress bool) {
	in := struct {
		Compression string   `json:"compression"`
		Types       []string `json:"snapshot_types"`
	}{"Deflated", []string{"All"}}
	p.body(&in)
	if slices.Contains([]string{"Bzip2", "Zstd", "Lzma", "Xz"}, in.Compression) {
		p.fail(refuseField("compression", galgo.CodeFeatureUnavailable, "snapshots are not compressed with %s", in.Compression).Advise("ask for Deflated or Stored"))
	}
	known := slices.Sorted(maps.Keys(snapshotTypes))
	for i := 0; i < len(in.Types) && p.err == nil; i++ {
		sections = append(sections, snapshotTypes[p.oneOf("snapshot_types", in.Types[i], known...)]...)
	}
	return sections, p.oneOf("compression", in.Compression, "Deflated", "Stored") == "Deflated"
}
