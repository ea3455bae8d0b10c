package subjects

import (
	"cmp"
	"slices"
	"strings"

	"galgo/internal/metadata/cow"
)

// Settings belong to a subject, which need not exist, or to a context. A zero field is inherited. The numbers are stored.
type Settings struct {
	Compatibility Compatibility
	Mode          Mode
	Normalize     Switch
	// ValidateNew is on unless it is Off. It stays zero where nothing sets it, because earlier levels cannot store it.
	ValidateNew Switch
}

// Compatibility says which versions a new one is checked against, and who must be able to read whose data.
type Compatibility uint8

// The kinds of compatibility.
const (
	None Compatibility = 1 + iota
	Backward
	Forward
	Full
	BackwardTransitive
	ForwardTransitive
	FullTransitive
)

// Mode says which changes are allowed.
type Mode uint8

// The modes.
const (
	ReadWrite        Mode = 1 + iota
	ReadOnly              //
	ReadOnlyOverride      // also where a subject has its own mode
	Import                // a new version brings its id, and is not checked
)

// Switch is a setting that is on, off, or inherited.
type Switch uint8

// The positions of a Switch.
const (
	Off Switch = 1 + iota
	On
)

var (
	compatibilityNames = []string{"", "NONE", "BACKWARD", "FORWARD", "FULL", "BACKWARD_TRANSITIVE", "FORWARD_TRANSITIVE", "FULL_TRANSITIVE"}
	modeNames          = []string{"", "READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT"}
)

func (c Compatibility) String() string { return compatibilityNames[c] }
func (m Mode) String() string          { return modeNames[m] }
func (s Switch) String() string        { return [...]string{"", "false", "true"}[s] }

// NewReadsOld reports whether a new version must be able to read the data of earlier ones.
func (c Compatibility) NewReadsOld() bool { return c > None && c != Forward && c != ForwardTransitive }

// OldReadsNew reports whether earlier versions must be able to read the data of a new one.
func (c Compatibility) OldReadsNew() bool {
	return c > None && c != Backward && c != BackwardTransitive
}

// IsTransitive reports whether all earlier versions count, and not only the latest.
func (c Compatibility) IsTransitive() bool { return c >= BackwardTransitive }

func (m Mode) isReadOnly() bool { return m == ReadOnly || m == ReadOnlyOverride }

// ParseCompatibility reads a name in any case, with any separators.
func ParseCompatibility(text string) (Compatibility, error) {
	return parseWord[Compatibility](text, compatibilityNames, InvalidCompatibility, "compatibility level")
}

// ParseMode reads a name in any case, with any separators.
func ParseMode(text string) (Mode, error) {
	return parseWord[Mode](text, modeNames, InvalidMode, "mode")
}

var withoutSeparators = strings.NewReplacer("_", "", "-", "", " ", "")

func parseWord[T ~uint8](text string, names []string, code Code, what string) (T, error) {
	bare := withoutSeparators.Replace
	if i := slices.IndexFunc(names, func(name string) bool { return strings.EqualFold(bare(name), bare(text)) }); i > 0 {
		return T(i), nil
	}
	return 0, Errorf(code, "%.50q is no %s; want one of %s", text, what, strings.Join(names[1:], ", "))
}

// Configured is a name with the settings that it has itself.
type Configured struct {
	Name Name
	Settings
	owner Owner
}

// OwnSettings returns what is set for exactly this name.
func (v *View) OwnSettings(n Name) Settings {
	if c, ok := cow.Get(v.settings, n.key()); ok {
		return c.Settings
	}
	return Settings{}
}

// Settings returns what holds for a name: its own settings, those of its context, those of Global, or the defaults.
func (v *View) Settings(n Name) Settings {
	own, context, global := v.OwnSettings(n), v.OwnSettings(Name{Context: n.Context}), v.OwnSettings(Global)
	if context.Mode == ReadOnlyOverride || global.Mode == ReadOnlyOverride {
		own.Mode = ReadOnlyOverride
	}
	return Settings{
		Compatibility: cmp.Or(own.Compatibility, context.Compatibility, global.Compatibility, Backward),
		Mode:          cmp.Or(own.Mode, context.Mode, global.Mode, ReadWrite),
		Normalize:     cmp.Or(own.Normalize, context.Normalize, global.Normalize, Off),
		ValidateNew:   cmp.Or(own.ValidateNew, context.ValidateNew, global.ValidateNew),
	}
}
