package config

import (
	"maps"
	"slices"
	"strings"
)

// Flag describes a flag of galgo server.
type Flag struct {
	Name   string // long name without dashes
	Short  string // one letter, or empty
	Switch bool   // takes no value
	Many   bool   // may be repeated: goes to LoadInput.Set
	Usage  string
}

// Names of the flags.
const (
	flagConfig      = "config"
	flagFresh       = "fresh"
	flagReplace     = "replace"
	flagJoin        = "join"
	flagHost        = "host"
	flagNewCluster  = "new-cluster"
	flagZone        = "zone"
	flagRecovery    = "await-recovery"
	flagDefaultRoot = "with-default-root-credentials"
	flagReplica     = "replica-id"
	flagAnonymous   = "kafka-anonymous-user"
	flagSet         = "set"
)

// ServerFlags returns the flags of galgo server.
func ServerFlags() []Flag {
	return []Flag{
		{Name: flagConfig, Usage: "configuration file; must exist (default " + DefaultPath + ", if there is one)"},
		{Name: flagFresh, Short: "f", Switch: true, Usage: "remove the data directory before the start"},
		{Name: flagReplace, Switch: true, Usage: "replace a lost disk: start with an empty data directory and recover from the other nodes"},
		{Name: flagHost, Usage: "IP address or host name at which others reach this node; opens all listeners to the network"},
		{Name: flagNewCluster, Switch: true, Usage: "with --host and a shared secret: found a cluster, if the data directory is empty; for the first start only"},
		{Name: flagJoin, Usage: "host:port[,...]: join the cluster of these nodes, if the data directory is empty"},
		{Name: flagZone, Usage: "failure domain of this node, such as a rack"},
		{Name: flagRecovery, Switch: true, Usage: "after a lost majority: serve nothing until galgo cluster recover has run"},
		{Name: flagDefaultRoot, Switch: true, Usage: "create the first user " + defaultRoot + " with password " + defaultRoot + ", unless credentials are set, and allow that password beyond loopback; for development"},
		{Name: flagReplica, Usage: "this node's entry in cluster.nodes"},
		{Name: flagAnonymous, Usage: "let Kafka clients without SASL act as this user, such as " + defaultRoot},
		{Name: flagSet, Many: true, Usage: "key=value: set any key, such as tcp.address=0.0.0.0:8090"},
	}
}

// defaultRoot is both name and password of the root user for development.
const defaultRoot = "iggy"

func (l *loader) applyFlags(in LoadInput) {
	for _, name := range slices.Sorted(maps.Keys(in.Flags)) {
		l.applyFlag(name, in.Flags[name])
	}
	for _, assignment := range in.Set {
		name, text, ok := strings.Cut(assignment, "=")
		name = strings.TrimSpace(name)
		if !ok {
			l.fail(ErrInvalid, "--set", assignment, "", "want key=value, such as --set tcp.address=0.0.0.0:8090")
			continue
		}
		l.setByName(name, strings.TrimSpace(text), Source{LayerFlag, "--set"})
	}
}

func (l *loader) applyFlag(name, text string) {
	source := Source{LayerFlag, "--" + name}
	switch name {
	case flagConfig: // choosePath has read it
	case flagFresh:
		l.setSwitch(&l.cfg.Fresh, name, text)
	case flagReplace:
		l.setSwitch(&l.cfg.Replace, name, text)
	case flagDefaultRoot:
		var wanted bool
		l.setSwitch(&wanted, name, text)
		if wanted && l.cfg.Root == (Root{}) {
			l.cfg.Root = Root{defaultRoot, defaultRoot}
			l.sources.of["root.username"], l.sources.of["root.password"] = source, source
		}
	case flagNewCluster:
		l.setSwitch(&l.cfg.NewCluster, name, text)
	case flagHost, flagJoin, flagZone:
		l.setKeyText(byName["cluster."+name], text, source)
	case flagRecovery:
		l.setKeyText(byName[awaitRecoverySetting], text, source)
	case flagReplica:
		l.setKeyText(byName["replica_id"], text, source)
	case flagAnonymous:
		l.setKeyText(byName["kafka.anonymous_user"], text, source)
	default:
		l.setByName(name, text, source)
	}
}

func (l *loader) setSwitch(p *bool, name, text string) {
	if err := setText(p, text); err != nil {
		l.fail(ErrInvalid, "--"+name, text, "", err.Error())
	}
}

// setByName parses text and stores it under a dotted key.
func (l *loader) setByName(name, text string, source Source) {
	if lookup(name) != nil {
		l.setNamedText(name, text, source)
		return
	}
	if path, ok := strings.CutPrefix(name, nodesKey+"."); ok {
		l.setNode(path, text, source, func(p any) error { return setText(p, text) })
		return
	}
	rest, isIssuer := strings.CutPrefix(name, issuersKey+".")
	if isIssuer {
		index, field, _ := strings.Cut(rest, ".")
		l.setIssuer(index, field, text, source, func(p any) error { return setText(p, text) })
		return
	}
	l.unknownKey(name, source.Where)
}

// unknownKey reports a key that is not in the table.
func (l *loader) unknownKey(name, where string) {
	if successor, ok := removedKey(name); ok {
		l.fail(ErrMoved, name, "", where, successor)
		return
	}
	l.fail(ErrUnknown, "key "+name, "", where, hint(name, knownKeys()))
}

func knownKeys() []string {
	names := make([]string, 0, len(keys)+1)
	for i := range keys {
		names = append(names, keys[i].name)
	}
	return append(slices.AppendSeq(names, maps.Keys(aliases)), nodesKey)
}
