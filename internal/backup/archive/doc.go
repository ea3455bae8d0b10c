// Package archive is the format of backups in an object store. It reads, verifies and copies them without a cluster,
// and writes the objects that package backup composes.
//
// The backups of one cluster form a series, which is a directory of the store:
//
//	<series>/STORE                      the marker; nothing is written where it is missing
//	<series>/keys/<key id>              the data key, encrypted with a key of the operator
//	<series>/owners/<number>-<token>    empty; shows a copy of the cluster that it is not alone
//	<series>/packs/<number>-<random>    blocks of stored batches, of any partitions
//	<series>/indexes/<number>-<random>  the metadata, and for each partition its offsets and its extents in packs
//	<series>/manifests/<number>         written last; describes a complete backup and names its index
//	<series>/segments/<group>/...       the maps and pieces of uploaded segments, which indexes name instead of packing them
//	<series>/borrowers/<series>-<random>  empty; that series refers to uploads of this one
//
// The number is that of the attempt which wrote the object. No object is ever changed. Every backup is complete by
// itself, and shares packs with the others. Every byte that this package returns has been verified.
package archive
