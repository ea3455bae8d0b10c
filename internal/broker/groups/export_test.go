package groups

// Kept is the number of memberships whose fences are remembered.
func (f *Fences) Kept() int { return len(f.epochs) }
