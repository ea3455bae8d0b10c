package verify

import "galgo/internal/shard/datadir"

// checkCopies verifies the second copies that a cluster member keeps of its local files.
func (p *replica) checkCopies() {
	damaged, err := datadir.CorruptCopies(p.disk)
	if err != nil {
		p.problem("%v", err)
	}
	for _, name := range damaged {
		p.problem("%s is damaged; check the device. The next start of the node writes it again", name)
	}
}
