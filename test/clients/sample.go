//go:build linux

package main

import (
	"crypto/sha256"
	"math/rand/v2"
	"os/exec"
	"strings"
)

// sample chooses one client for each protocol, and narrows it to one transport and one cluster size. The same key
// chooses the same sample from the same clients.
func sample(clients []*published, key string) (chosen []*published) {
	rng := rand.New(rand.NewChaCha8(sha256.Sum256([]byte(key))))
	for _, protocol := range []string{"iggy", "classic", "kafka"} {
		var candidates []*published
		for _, c := range clients {
			if c.protocol() == protocol && c.canBeSampled() {
				candidates = append(candidates, c)
			}
		}
		if len(candidates) == 0 {
			say("the sample has no client of the %s protocol", protocol)
			continue
		}
		c := pick(rng, candidates)
		c.transports, c.sizes = pick(rng, strings.Fields(c.transports)), []int{pick(rng, c.sizes)}
		chosen = append(chosen, c)
	}
	return chosen
}

func pick[T any](rng *rand.Rand, values []T) T { return values[rng.IntN(len(values))] }

// protocol returns "iggy" for a client of Iggy's protocol 0.11 or 0.12, "classic" for a client of Iggy's
// earlier protocol, or "kafka".
func (p *published) protocol() string {
	switch {
	case p.kafka != "":
		return "kafka"
	case p.folder() == "python-0.9.0" || p.folder() == "rust-0.11.0" || p.speaks012():
		return "iggy"
	}
	return "classic"
}

func (p *published) speaks012() bool { return p.folder() == "rust-0.11.1-edge.9" }

// canBeSampled excludes Rust, whose client compiles for minutes, and Node, which docs/guides/iggy.md lists as not tried.
func (p *published) canBeSampled() bool { return p.language != "Rust" && p.language != "Node" }

// lacksToolchain reports whether the program that installs the client is missing from this machine.
func lacksToolchain(p *published) bool {
	_, err := exec.LookPath(p.build[0][0])
	if err != nil {
		say("%s cannot be sampled: %v", p.name(), err)
	}
	return err != nil
}
