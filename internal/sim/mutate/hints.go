package main

import (
	"fmt"
	"os"
	"strings"
)

// hintsFile records the seed that last detected each mutation. The path is relative to the root of the repository.
const hintsFile = ownDir + "/hints.txt"

const hintsHeader = "# The seed that last detected each mutation, which is tried first. `make mutations MUTATE=-record` writes this file.\n"

// A hint names the seed to try first. It only saves time: after a change to the simulator the seed may pass, and the
// full search then follows.
type hint struct {
	seed int
	core bool // the seed is a random schedule of the consensus core, not a seed of the simulator
}

// hints maps the name of a mutation to its hint.
type hints map[string]hint

// readHints parses lines of the form `sim|core SEED "NAME"`.
func readHints(path string) (hints, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	known := hints{}
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		var kind, name string
		var seed int
		if _, err := fmt.Sscanf(line, "%s %d %q", &kind, &seed, &name); err != nil {
			return nil, fmt.Errorf("%s: line %q: %w", path, line, err)
		}
		known[name] = hint{seed, kind == "core"}
	}
	return known, nil
}

// write stores the hints of the listed mutations, in their order, and drops all others.
func (known hints) write(path string, list []mutation) error {
	text := []byte(hintsHeader)
	for _, m := range list {
		h, ok := known[m.name]
		if !ok {
			continue
		}
		kind := "sim"
		if h.core {
			kind = "core"
		}
		text = fmt.Appendf(text, "%s %d %q\n", kind, h.seed, m.name)
	}
	return os.WriteFile(path, text, 0o644)
}
