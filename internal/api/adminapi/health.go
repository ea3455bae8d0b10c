package adminapi

import (
	"time"

	"galgo/internal/api/permission"
)

// ListProblems is a part of the overview in /v1.
var ListProblems = define[None, []Problem](Call{Command: 9079, Name: "cluster.problems", Needs: permission.ReadServers, NoQuorum: true})

// Problem is something that needs an operator's attention.
//
//client:copy
type Problem struct {
	// Unhealthy is false for a forewarning, such as that of a certificate that expires soon.
	Unhealthy bool           `json:"unhealthy" after:"Code"`
	Severity  string         `json:"severity"` // error or warning
	Code      string         `json:"code"`     // for programs, such as partitions_unavailable; later releases add codes
	Reason    string         `json:"reason"`
	Next      string         `json:"next"`             // what to do
	Node      string         `json:"node,omitempty"`   // empty unless it is about one node
	Topics    []ProblemTopic `json:"topics,omitempty"` // up to five, of those that the caller may see
	Partition *uint32        `json:"partition,omitempty" client:"-"`
	Group     string         `json:"group,omitempty" client:"-"` // a consumer group
}

// ProblemTopic is a topic that a problem affects.
//
//client:copy
type ProblemTopic struct {
	Stream   string `json:"stream"`
	Name     string `json:"name"`
	FullName string `json:"full_name"`
}

// ClusterLevel is the feature level of a cluster as one node sees it. The level determines which
// operations and formats the cluster uses. It is raised to the highest that all nodes allow, and
// never lowered.
//
//client:copy
type ClusterLevel struct {
	Level     int    `json:"level"`
	Known     int    `json:"highest_known"`        // highest level that the node's release supports
	Allowed   int    `json:"highest_allowed"`      // below Known if the node's cluster.level_max limits it
	ClusterID string `json:"cluster_id,omitempty"` // random
}

// NodeDamage is the corruption that a node has found in its files and its replicated state since it
// started.
//
//client:copy
type NodeDamage struct {
	Scrubbed time.Time `json:"scrubbed_at,omitzero"` // when the last scrub completed; zero if none has
	Mended   uint64    `json:"mended"`
	Lately   []Finding `json:"mended_lately"` // the most recent repairs
	Waiting  []Finding `json:"waiting"`       // not repaired yet
}

// Finding is one instance of corruption.
//
//client:copy
type Finding struct {
	Kind   string `json:"kind"`  // segment, index, log, checkpoint, superblock or state
	Group  uint64 `json:"group"` // 0: the metadata, or a file that groups share
	File   string `json:"file"`  // in the data directory
	Detail string `json:"detail"`
}
