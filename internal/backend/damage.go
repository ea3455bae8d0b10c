package backend

import "time"

// Damage lists the corruption that this node has found in its files and its state since its
// start. All protocols report it as JSON.
type Damage struct {
	// Scrubbed is when the slowest shard last completed a scrub, or zero if one has not yet.
	Scrubbed time.Time `json:"scrubbed_at,omitzero"`
	Mended   uint64    `json:"mended"`
	Lately   []Finding `json:"mended_lately"`
	Waiting  []Finding `json:"waiting"`
}

// Finding is one corrupt file, range or state.
type Finding struct {
	Kind   string `json:"kind"`
	Group  uint64 `json:"group"`
	File   string `json:"file"`
	Detail string `json:"detail"`
}
