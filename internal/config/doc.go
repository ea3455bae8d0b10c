// Package config makes one [Config] of the compiled-in defaults, a TOML file, environment
// variables and flags. [Load] is the way in.
//
// All keys are in one table: each row (type key) has the name, default, bounds, meaning and
// field in [Config] of a key. What a file may have, the names of the variables, what `galgo
// config` prints, the sample file and docs/configuration.md follow from the table. To add a
// setting, add a field to [Config] and a row to the table, then run
//
//	go test ./internal/config -update
//
// A key belongs to one of three classes:
//
//   - active keys do what they say.
//   - defaultOnly keys belong to parts that galgo does not have yet. Another value than the
//     default is an error, so that nobody relies on a switch that does nothing.
//   - ignored keys tune something that galgo does not have. Any well-formed value is accepted,
//     with a warning.
//
// The last two classes have no field in Config. They are there so that a configuration for
// Apache Iggy's server loads if it means the same here.
//
// The package prints nothing, keeps no state, and reads no environment but the one that it is
// given. No error, table or file that it makes has a secret in it.
//
// # Files
//
//   - what there is to set: config.go (the fields), keys.go (the table), keys_active.go,
//     keys_cluster.go, keys_tokens.go, keys_inactive.go, roster.go (the nodes of a cluster),
//     removed.go, aliases.go (the names of later releases of Apache Iggy);
//   - loading: load.go, then the layers file.go, env.go and flags.go; lines.go finds the line of
//     a key in a file;
//   - checking: validate.go, problem.go, nearest.go ("did you mean"), critical.go (variables that
//     are never passed over), paths.go (paths as people type them);
//   - values as text: value.go, size.go, duration.go;
//   - what is written: display.go, text.go, current.go;
//   - addresses.go: what a server binds, and what clients are told; hostname.go: nodes by name.
package config
