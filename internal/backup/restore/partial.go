package restore

import "fmt"

// refusePartial returns an error if a backup lacks messages of a partition that the plan restores.
func (p *plan) refusePartial() error {
	var first string
	var count int
	for _, t := range p.topics {
		for id, task := range t.tasks {
			if task.From != nil && task.From.Partition.Partial || task.Earlier != nil && task.Earlier.Partition.Partial {
				if count++; count == 1 {
					first = fmt.Sprintf("partition %d of topic %q in stream %q", id, t.Name, t.Stream)
				}
			}
		}
	}
	if count == 0 {
		return nil
	}
	if count > 1 {
		first += fmt.Sprintf(", and of %d more partitions", count-1)
	}
	return invalidf("the backup is partial: it lacks messages of %s. With --allow-partial such a partition is restored up to its first missing message. "+
		"Or choose a complete backup with --backup; galgo backup list shows which are", first)
}
