package evolution

// pairSteps is the cost of a new pair, in the steps of one lookup.
const pairSteps = 8

// pairs compares each pair of a reader's and a writer's type once, by the rules of a format.
//
// A pair that is met within itself is assumed to be compatible, which ends recursion. An assumption can only hide a
// conflict, so conflicts are final. If it proves wrong, the compatible pairs found since are forgotten.
type pairs[T comparable] struct {
	*Budget
	rules func(v *verdict, reader, writer T)

	known      map[[2]T]*verdict // nil for a compatible pair
	open       map[[2]T]bool     // those being compared, and whether each was assumed
	compatible [][2]T            // in the order found
}

func newPairs[T comparable](budget *Budget, rules func(v *verdict, reader, writer T)) *pairs[T] {
	return &pairs[T]{Budget: budget, rules: rules, known: map[[2]T]*verdict{}, open: map[[2]T]bool{}}
}

// compare returns nil if the reader reads all that the writer writes.
func (p *pairs[T]) compare(reader, writer T) *verdict {
	pair := [2]T{reader, writer}
	if v, ok := p.known[pair]; !p.spend(1) || ok {
		return v
	}
	if _, ok := p.open[pair]; ok {
		p.open[pair] = true
		return nil
	}
	if len(p.open) == DepthMax {
		p.err = errDepth
		return nil
	}
	p.spend(pairSteps)
	v, before := new(verdict), len(p.compatible)
	p.open[pair] = false
	p.rules(v, reader, writer)
	p.spend(2 * len(v.findings))
	if len(v.findings) == 0 {
		v, p.compatible = nil, append(p.compatible, pair)
	} else if p.open[pair] {
		for _, doubtful := range p.compatible[before:] {
			delete(p.known, doubtful)
		}
		p.compatible = p.compatible[:before]
	}
	delete(p.open, pair)
	p.known[pair] = v
	return v
}

// missing returns those of some names that are not among others.
func (b *Budget) missing(names, among []string) (list []string) {
	has := make(map[string]bool, len(among))
	for _, name := range among {
		has[name] = b.spendOn(name)
	}
	for _, name := range names {
		if b.spendOn(name) && !has[name] {
			list = append(list, name)
		}
	}
	return list
}

// spendOn pays for the lookup of a name.
func (b *Budget) spendOn(name string) bool { return b.spend(1 + len(name)/256) }

// few returns as much of a list as a message shows.
func few(list []string) []string {
	const most = 5
	if len(list) > most {
		return append(list[:most:most], "...")
	}
	return list
}
