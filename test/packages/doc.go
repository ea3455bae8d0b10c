// Package packages tests what make packages builds, with the lines that the docs give for installing it.
// make test-packages runs the tests; without its variables all that are slow are skipped.
//
// Servers run under runc, with namespaces of their own and no network but their loopback. The deb, the
// rpm and the archive go into a fresh Debian that runs systemd.
package packages
