// Package logging writes the log of a server.
//
// Every record goes to standard error as a line of text. If the configuration
// wants log files, the same records go to <system.path>/<system.logging.path>/
// galgo-server.log too, as lines of JSON with the keys time (RFC 3339, UTC),
// level (TRACE, DEBUG, INFO, WARN, ERROR), msg and the attributes of the record.
//
// The file is bounded in size. A full one becomes galgo-server.log.1, what was .1
// becomes .2 and so on: a higher number is older. Rotated files are removed when
// they are too many, too old, or too large together. The log is for people and
// their tools and holds no state: it is not synced, and no error in it stops the
// server.
//
// A caller uses it in this order:
//
//  1. [New], before anything is logged, and [Logs.Start]. Records wait in memory from here on.
//  2. [Logs.Open], when this process holds the lock of the data directory and has
//     emptied it if that was asked for. Before, the files may belong to another
//     server. If the server does not get the directory, Open is not called and no
//     file is touched.
//  3. [Logs.Run], on a goroutine of the caller: it removes old files.
//  4. [Logs.Close], before the lock is released, and [Logs.Stop], last.
//
// Whoever logs never waits: a reader of standard error that stalls, or a disk that hangs, costs records and nothing
// else. The log says how many are missing, and where. The values of attributes that are secret by
// their names, and the server's credentials, are replaced by asterisks. The texts
// of messages and errors are not searched for secrets.
package logging
