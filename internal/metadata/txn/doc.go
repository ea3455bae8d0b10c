// Package txn is the metadata's table of transactional ids, their unfinished transactions, and the offsets that those will
// commit. It checks no permissions: the broker has checked them on the version of the id that an op names.
package txn
