package config

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
)

// aliases has the names that Apache Iggy's server gives to keys since its release 0.9, which
// dropped the TOML table named system.
var aliases = func() map[string]*key {
	m := map[string]*key{
		"path":                            byName[dataPathKey],
		"node.advertised_address":         byName["tcp.advertised_address"],
		"partition.validate_checksum":     byName["system.partition.validate_checksum"],
		"partition.path":                  byName["system.partition.path"],
		connectionsAlias:                  byName["limits.connections"],
		"sharding.deferred_poll_max_wait": byName["limits.poll_wait"],
		pendingPollsAlias:                 byName["limits.waiting_polls"],
		"sharding.deferred_poll_max_pending_per_session": byName["limits.waiting_polls_per_session"],
		"sharding.deferred_poll_max_read_bytes":          byName["limits.poll_bytes"],
		previousKeysAlias:                                byName["system.encryption.older_keys"],
	}
	for i := range keys {
		switch section(keys[i].name) {
		case "system.runtime", "system.logging", "system.encryption", "system.memory_pool", "system.sharding":
			m[strings.TrimPrefix(keys[i].name, "system.")] = &keys[i]
		}
	}
	return m
}()

// These aliases have values of another form than their keys; see loader.converted.
const (
	previousKeysAlias = "encryption.previous_keys"
	connectionsAlias  = "message_bus.connections_max"
	pendingPollsAlias = "sharding.deferred_poll_max_pending"
)

// aliasByEnv finds an alias by the part of a variable after its prefix.
var aliasByEnv = func() map[string]string {
	m := make(map[string]string, len(aliases))
	for name := range aliases {
		m[envSuffix(name)] = name
	}
	return m
}()

// lookup finds a key by its name or its alias; nil if there is none.
func lookup(name string) *key {
	if k := byName[name]; k != nil {
		return k
	}
	return aliases[name]
}

// assignment is the value that a key was last given under one of its names.
type assignment struct {
	value  string
	source Source
}

// setNamed stores a value that was given under the name or the alias of a key.
func (l *loader) setNamed(name, shown string, source Source, assign func(p any) error) {
	k, problems := lookup(name), len(l.problems)
	assign = l.converted(name, assign)
	if k.name == dataPathKey && name != k.name && strings.HasPrefix(source.Where, referencePrefix) {
		l.formerDataPath = l.cfg.System.Path
	}
	var scratch Config
	value := k.at(&scratch)
	l.setKey(k, shown, source, assign)
	for _, p := range l.problems[problems:] {
		p.Key = name // The operator looks for the name that is in the file.
	}
	if len(l.problems) == problems && assign(value) == nil {
		l.assigned[name] = assignment{valueText(value), source}
	}
}

// converted extends assign, which reads a value given under name, to store it in the form of its key.
func (l *loader) converted(name string, assign func(p any) error) func(p any) error {
	switch name {
	case previousKeysAlias:
		return joinedList(assign)
	case storeRateKey:
		return rewritten(assign, withoutPerSecond)
	case backupIntervalKey:
		return rewritten(assign, refuseCapitalM)
	case connectionsAlias: // Iggy takes 0 for no limit.
		return mappedCount(assign, func(n int) int { return cmp.Or(n, connectionsMax) })
	case pendingPollsAlias: // Iggy's limit is for each shard, and by default it runs a shard on each CPU.
		return mappedCount(assign, func(n int) int { return min(min(n, waitingPollsMax)*l.cpus, waitingPollsMax) })
	}
	return assign
}

// mappedCount reads a count, and stores what convert makes of it.
func mappedCount(assign func(p any) error, convert func(int) int) func(p any) error {
	return func(p any) error {
		var n int
		if err := assign(&n); err != nil {
			return err
		}
		return setText(p, strconv.Itoa(convert(n)))
	}
}

// joinedList reads a list, and stores it as a comma-separated string.
func joinedList(assign func(p any) error) func(p any) error {
	return func(p any) error {
		var list []string
		if err := assign(&list); err != nil {
			return err
		}
		return setText(p, strings.Join(list, ","))
	}
}

// checkAliases refuses a key that has different values under two of its names. A layer with higher
// precedence wins as usual, unless the key is critical (see isCritical); then it may only override
// the default value.
func (l *loader) checkAliases() {
	for name, first := range l.assigned {
		for otherName, second := range l.assigned {
			k := lookup(name)
			if k != lookup(otherName) || name >= otherName || first.value == second.value {
				continue
			}
			weaker := first
			if second.source.Layer < first.source.Layer {
				weaker = second
			}
			if first.source.Layer != second.source.Layer && (!isCritical(envSuffix(k.name)) || weaker.value == k.canonical()) {
				continue
			}
			l.fail(ErrInvalid, name, k.mask(first.value), first.source.Where,
				fmt.Sprintf("%s: %s = %s is another name of the same setting; give only one of them",
					second.source.Where, otherName, quoteTOML(k.mask(second.value))))
		}
	}
}
