package archive

import (
	"fmt"
	"strconv"
	"strings"
)

// Kind is a directory of a series.
type Kind string

// The directories whose objects belong to an attempt.
const (
	Manifests Kind = "manifests"
	Indexes   Kind = "indexes"
	Packs     Kind = "packs"
	Owners    Kind = "owners"
	// Pins has an empty object for each pinned backup, with the name of its index.
	Pins Kind = "pins"
	// Places has an empty object for each place at which a data directory of the cluster has been. It belongs to no attempt.
	Places Kind = "places"
	// Borrowers has an empty object for each Loan. Its number is the series that borrows.
	Borrowers Kind = "borrowers"
)

// SeriesID names the directory of a series.
type SeriesID uint64

func (id SeriesID) String() string { return fmt.Sprintf("%016x", uint64(id)) }

// ParseSeriesID parses what SeriesID.String returns.
func ParseSeriesID(text string) (SeriesID, bool) {
	n, err := strconv.ParseUint(text, 16, 64)
	return SeriesID(n), err == nil && SeriesID(n).String() == text
}

// ID identifies a backup in a store.
type ID struct {
	Series SeriesID // 0 if ParseID was given only a number
	Number uint64
}

func (id ID) String() string { return fmt.Sprintf("%v-%d", id.Series, id.Number) }

// ParseID parses what ID.String returns, or a number alone.
func ParseID(text string) (id ID, err error) {
	number, ok := strings.ToLower(strings.TrimSpace(text)), true
	if series, rest, found := strings.Cut(number, "-"); found {
		id.Series, ok = ParseSeriesID(series)
		number = rest
	}
	if id.Number, err = strconv.ParseUint(number, 10, 64); err != nil || !ok || id.Number == 0 {
		return ID{}, fmt.Errorf("%q is not the id of a backup, such as 5e1f0c27a9b3d846-17, or its number; galgo backup list shows them", text)
	}
	return id, nil
}

// MarshalText implements encoding.TextMarshaler.
func (id ID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (id *ID) UnmarshalText(b []byte) (err error) {
	*id, err = ParseID(string(b))
	return err
}

// Object names an object by the attempt that wrote it and a random number, which is 0 for a manifest.
type Object struct{ Number, Random uint64 }

func (o Object) file(kind Kind) string {
	if kind == Manifests {
		return fmt.Sprintf("%010d", o.Number)
	}
	if kind == Borrowers {
		return fmt.Sprintf("%v-%016x", SeriesID(o.Number), o.Random)
	}
	return fmt.Sprintf("%010d-%016x", o.Number, o.Random)
}

// parseObject accepts only what Object.file returns, so that the files of others are never taken for garbage.
func parseObject(kind Kind, file string) (o Object, ok bool) {
	number, random, _ := strings.Cut(file, "-")
	base := 10
	if kind == Borrowers {
		base = 16
	}
	o.Number, _ = strconv.ParseUint(number, base, 64)
	o.Random, _ = strconv.ParseUint(random, 16, 64)
	return o, o.file(kind) == file
}

func (id SeriesID) path(kind Kind, o Object) string {
	return id.String() + "/" + string(kind) + "/" + o.file(kind)
}
