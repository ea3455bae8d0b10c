package backend

import "time"

// Corruption lists the corruption that this node has found in its files and its state since its
// start. All protocols report it as JSON.
type Corruption struct {
	// Scrubbed is when the slowest shard last completed a scrub, or zero if one has not yet.
	Scrubbed         time.Time `json:"scrubbed_at,omitzero"`
	RepairedTotal    uint64    `json:"mended"`
	RecentlyRepaired []Finding `json:"mended_lately"`
	Waiting          []Finding `json:"waiting"`
}

// Finding is one corrupt file, range or state.
type Finding struct {
	Kind   string `json:"kind"`
	Group  uint64 `json:"group"`
	File   string `json:"file"`
	Detail string `json:"detail"`
}
