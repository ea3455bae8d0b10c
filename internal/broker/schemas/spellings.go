package schemas

import (
	"sync"

	"galgo/internal/metadata/subjects"
)

// spellingsMax limits the spellings that a node remembers, which take about 150 bytes each.
const spellingsMax = 1 << 15

// spelling is a schema as a client has written it.
type spelling struct {
	sum        subjects.Hash // It covers the references too, so what follows from it is never stale.
	normalizes bool
}

// spellings remembers the sum that a spelling has once it is stored. Every serializer asks for its schemas by their text when it
// starts, and only parsing tells that sum. The parsed schemas are far larger, so their cache would hold too few.
type spellings struct {
	mu   sync.Mutex
	sums map[spelling]subjects.Hash
}

func (s *spellings) storedSum(of spelling) (sum subjects.Hash, isKnown bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	sum, isKnown = s.sums[of]
	return sum, isKnown
}

func (s *spellings) remember(of spelling, storedSum subjects.Hash) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sums == nil {
		s.sums = map[spelling]subjects.Hash{}
	}
	for other := range s.sums { // The order is random.
		if len(s.sums) < spellingsMax {
			break
		}
		delete(s.sums, other)
	}
	s.sums[of] = storedSum
}

// spellingOf takes the result of resolve.
func (c *Caller) spellingOf(p *Proposal, resolved *subjects.Schema) spelling {
	normalizes := (p.Normalize || c.Table().Settings(p.Name).Normalize == subjects.On) && p.ID == 0
	return spelling{sumOf(c.Table(), resolved), normalizes}
}

// recall returns what find makes of the sum of a proposal's candidate, if that is known without parsing and the user may read it.
// After nil, only the candidate tells more.
func (c *Caller) recall(p *Proposal, find func(sum subjects.Hash) *subjects.Version) *subjects.Version {
	resolved, err := c.resolve(p)
	if err != nil {
		return nil
	}
	sum, isKnown := c.service.spellings.storedSum(c.spellingOf(p, resolved))
	if !isKnown {
		return nil
	}
	v := find(sum)
	if v == nil || !c.mayReadVersion(v) {
		return nil
	}
	return v
}
