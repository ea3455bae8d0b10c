package verify

import "fmt"

// Report is the result of Run. Sound is true if there are no problems.
type Report struct {
	Sound       bool        `json:"sound"`
	Directories []Directory `json:"directories"`
	Groups      []Group     `json:"groups"`
	Problems    []Problem   `json:"problems"`
	Repaired    []Problem   `json:"mended,omitempty"` // the files that Repair has repaired
	// Elsewhere counts the partitions that were not verified, because only other nodes have them.
	Elsewhere int `json:"partitions_elsewhere,omitempty"`
	// ColdBytes is the size of the segments that were not verified, because none of the directories has their files.
	ColdBytes uint64 `json:"cold_bytes,omitempty"`
}

// Directory describes one of the verified data directories in a Report.
type Directory struct {
	Name     string `json:"directory"`
	Node     string `json:"node,omitempty"` // its name, if the metadata has it
	Cluster  string `json:"cluster"`
	Replica  uint8  `json:"replica"`
	Replicas uint8  `json:"replica_count"` // of the founders; 0 if the node has joined later
	View     uint32 `json:"view"`
	LogView  uint32 `json:"log_view"`
	Op       uint64 `json:"metadata_op"`
	Groups   int    `json:"groups"`
	Messages uint64 `json:"messages"`
	Bytes    uint64 `json:"bytes"`
	Problems int    `json:"problems"`
}

// Verdicts on a group.
const (
	Equal   = "equal"   // equal in all directories, at the same op
	Behind  = "behind"  // no difference, but a directory does not reach the last op
	Alone   = "alone"   // only one directory has the group: there is nothing to compare with
	Differs = "differs" // see the problems
)

// Group is a consensus group: the metadata, number 0, or a partition.
type Group struct {
	Group     uint64 `json:"group"`
	Stream    uint32 `json:"stream_id"`
	Topic     uint32 `json:"topic_id"`
	Partition uint32 `json:"partition_id"`
	Op        uint64 `json:"op"`   // the last committed one
	Held      int    `json:"held"` // directories that hold that op
	Of        int    `json:"of"`   // directories that have the group
	Messages  uint64 `json:"messages"`
	Bytes     uint64 `json:"bytes"`
	Verdict   string `json:"verdict"`
}

// Problem is an error in one directory, or a difference between directories.
type Problem struct {
	Directory string  `json:"directory,omitempty"` // "" for a difference between directories
	Group     *uint64 `json:"group,omitempty"`
	What      string  `json:"problem"`
}

// String returns the problem in one line.
func (p Problem) String() string {
	text := p.What
	if p.Group != nil {
		text = fmt.Sprintf("group %d: %s", *p.Group, text)
	}
	if p.Directory != "" {
		text = p.Directory + ": " + text
	}
	return text
}
