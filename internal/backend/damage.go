package backend

import "time"

// Damage is what this node has found wrong in its files and its state since its start. All protocols tell it as JSON.
type Damage struct {
	// Scrubbed is when the scrub last came round, in the shard where that is longest ago; zero if it has not.
	Scrubbed time.Time `json:"scrubbed_at,omitzero"`
	Mended   uint64    `json:"mended"`
	Lately   []Finding `json:"mended_lately"`
	Waiting  []Finding `json:"waiting"`
}

// Finding is one damaged thing.
type Finding struct {
	Kind   string `json:"kind"`
	Group  uint64 `json:"group"`
	File   string `json:"file"`
	Detail string `json:"detail"`
}
