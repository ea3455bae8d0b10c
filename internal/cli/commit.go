package cli

// Commit is the Git commit that the binary was built from, with "-dirty" if there were uncommitted
// changes. The Makefile sets it, because Go embeds no commit with -buildvcs=false.
var Commit string
