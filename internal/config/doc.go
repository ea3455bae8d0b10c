// Package config builds a [Config] from the compiled-in defaults, a TOML file, environment
// variables and flags, in rising order of precedence. [Load] is the entry point.
//
// All keys are in one table: each row (type key) has the name, default, bounds, description and
// [Config] field of a key. The file format, the variable names, the output of `galgo config`, the
// sample file and docs/reference/configuration.md are derived from the table. To add a setting, add a field
// to [Config] and a row to the table, then run
//
//	go test ./internal/config -update
//
// A key belongs to one of three classes:
//
//   - active keys take effect.
//   - defaultOnly keys belong to features that galgo does not have yet. Any value but the
//     default is an error, so that nobody relies on a switch that does nothing.
//   - ignored keys tune something that galgo does not have. Any well-formed value is accepted,
//     with a warning.
//
// The last two classes have no field in Config. They exist so that a configuration for Apache
// Iggy's server loads if it means the same here.
//
// The package prints nothing, keeps no state, and reads only the environment that it is given. Its
// errors, tables and files never contain a secret.
package config
