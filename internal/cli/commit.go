package cli

// Commit is the commit that the binary was built from, with "-dirty" if files differed from it. The
// Makefile sets it, because Go records none with -buildvcs=false.
var Commit string
