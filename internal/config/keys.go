package config

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// class says what a key does; see the package doc.
type class uint8

const (
	active      class = iota
	defaultOnly       // another value than the default is an error
	ignored           // any well-formed value is accepted and does nothing
)

// key is a row of the table.
type key struct {
	name string // dotted, as in the file
	def  string // default, as a person would write it
	// formerDef is the default that a key without effect had in earlier releases of Apache Iggy.
	formerDef string
	at        func(*Config) any // pointer to the value, whose type says what is accepted
	help      string            // one sentence without a full stop, for people
	min       string            // bounds, in the form of def; empty: none
	max       string
	oneOf     []string // the only values of a string key
	check     func(text string) error
	// simplify splits a value into the part that galgo supports, and the rest.
	simplify func(text string) (simple, dropped string)
	class    class
	part     string // for a key without effect: the feature that it belongs to
	secret   bool   // shown as ****** and left out of files
	env      bool   // environment only: neither file nor flag may hold it
}

// hidden is shown in place of a secret that is set.
const hidden = "******"

// nodesKey is the array of tables with the nodes of the cluster. It has no row in the table;
// its fields are in nodes.go.
const nodesKey = "cluster.nodes"

// keys is the table, in the order of the sample file. As TOML needs it, keys without a section
// come first, and the keys of a section are together.
var keys = slices.Concat(generalKeys, sharedTLSKeys, transportKeys, httpKeys, kafkaKeys, schemaKeys, systemKeys, storageKeys, tokenKeys, maintenanceKeys, storeKeys, clusterKeys, inactiveKeys)

// byName finds a row; built once, never changed.
var byName = func() map[string]*key {
	m := make(map[string]*key, len(keys))
	for i := range keys {
		m[keys[i].name] = &keys[i]
	}
	return m
}()

// byEnv finds a row by the part of a variable after its prefix.
var byEnv = func() map[string]*key {
	m := make(map[string]*key, len(keys))
	for i := range keys {
		m[envSuffix(keys[i].name)] = &keys[i]
	}
	return m
}()

// sections has the names of all tables that a file may have.
var sections = func() map[string]bool {
	m := map[string]bool{}
	add := func(name string) {
		for name != "" {
			m[name] = true
			name = section(name)
		}
	}
	for i := range keys {
		add(section(keys[i].name))
	}
	for name := range aliases {
		add(section(name))
	}
	return m
}()

// section returns the table of a key: tcp.tls for tcp.tls.enabled, and "" for a key without one.
func section(name string) string {
	section, _, found := strings.CutLast(name, ".")
	if !found {
		return ""
	}
	return section
}

// leaf returns the name of a key within its section.
func leaf(name string) string { return name[strings.LastIndexByte(name, '.')+1:] }

// envSuffix returns the variable of a key without its prefix.
func envSuffix(name string) string {
	if section(name) == sharedTLS {
		return sharedTLSVariables + strings.ToUpper(leaf(name))
	}
	return strings.ToUpper(strings.ReplaceAll(name, ".", "_"))
}

// show returns the value of k in c as text. A secret is hidden.
func (k *key) show(c *Config) string {
	if k.class != active {
		return k.canonical()
	}
	text := valueText(k.at(c))
	if k.secret && text != "" {
		return hidden
	}
	return text
}

// mask hides text, which was given for k, if k is a secret.
func (k *key) mask(text string) string {
	if k.secret && text != "" {
		return hidden
	}
	return text
}

// canonical returns the default in the form of valueText, so that it can be compared.
func (k *key) canonical() string { return k.canonicalOf(k.def) }

// isDefault reports whether text, in the form of valueText, is the default or the former one.
func (k *key) isDefault(text string) bool {
	return text == k.canonical() || k.formerDef != "" && text == k.canonicalOf(k.formerDef)
}

func (k *key) canonicalOf(def string) string {
	var c Config
	p := k.at(&c)
	if err := setText(p, def); err != nil {
		panic(fmt.Sprintf("config: default of %s: %v", k.name, err))
	}
	return valueText(p)
}

// problem returns what is wrong with the value of k that p points to, or "".
func (k *key) problem(p any) string {
	text := valueText(p)
	if len(k.oneOf) > 0 && !slices.Contains(k.oneOf, text) {
		return "want " + orList(k.oneOf)
	}
	if k.check != nil {
		if err := k.check(text); err != nil {
			return err.Error()
		}
	}
	if want := k.bounds(); want != "" && !k.within(p) {
		return want
	}
	return ""
}

// bounds says which values k accepts, such as "want 1 to 64"; "" if there is no bound.
func (k *key) bounds() string {
	switch {
	case k.min != "" && k.max != "":
		return "want " + k.min + " to " + k.max
	case k.min != "":
		return "want at least " + k.min
	case k.max != "":
		return "want at most " + k.max
	}
	return ""
}

func (k *key) within(p any) bool {
	value := magnitude(p)
	if k.min != "" && value < k.bound(k.min) {
		return false
	}
	return k.max == "" || value <= k.bound(k.max)
}

// bound parses a bound in the same way as the value.
func (k *key) bound(text string) int64 {
	var c Config
	p := k.at(&c)
	if err := setText(p, text); err != nil {
		panic(fmt.Sprintf("config: bound of %s: %v", k.name, err))
	}
	return magnitude(p)
}

// magnitude returns a size, duration or count as a number to compare. Sizes above the largest
// int64 count as that.
func magnitude(p any) int64 {
	switch p := p.(type) {
	case *int:
		return int64(*p)
	case *ByteSize:
		return int64(min(*p, 1<<63-1))
	case *time.Duration:
		return int64(*p)
	}
	panic(fmt.Sprintf("config: %T has no bounds", p))
}

func orList(words []string) string {
	if len(words) == 1 {
		return words[0]
	}
	last := len(words) - 1
	return strings.Join(words[:last], ", ") + " or " + words[last]
}

// Scratch values for the keys without effect, which have no field in Config.
func noBool(*Config) any     { return new(bool) }
func noInt(*Config) any      { return new(int) }
func noNumber(*Config) any   { return new(float64) }
func noString(*Config) any   { return new(string) }
func noList(*Config) any     { return new([]string) }
func noSize(*Config) any     { return new(ByteSize) }
func noDuration(*Config) any { return new(time.Duration) }
