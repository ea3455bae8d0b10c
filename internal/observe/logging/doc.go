// Package logging writes the log of a server.
//
// Every record goes to standard error as a line of text. If log files are enabled, the same records
// also go to galgo-server.log in <system.path>/<system.logging.path>, as lines of JSON. Their keys
// are time (RFC 3339, UTC), level (TRACE, DEBUG, INFO, WARN, ERROR), msg and the attributes of the
// record.
//
// The file is rotated by size. A full file becomes galgo-server.log.1, the previous .1 becomes .2,
// and so on. Rotated files are removed when they are too many, too old, or too large together. The
// log holds no state of the server: it is not synced, and its errors never stop the server.
//
// Call the methods in this order:
//
//  1. [New], before anything is logged, and [Logs.Start]. Records for the file are buffered.
//  2. [Logs.Open], when this process holds the lock of the data directory and has emptied
//     the directory if that was requested. Until then the files may belong to another
//     server. If the server does not get the lock, Open is not called and no file is touched.
//  3. [Logs.Run], on a goroutine of the caller. It removes old files.
//  4. [Logs.Close], before the lock is released, and finally [Logs.Stop].
//
// Logging never blocks. If the reader of standard error stalls or the disk hangs, records are
// dropped, and a record at the gap says how many. Attributes whose keys indicate a secret, and the
// server's credentials, are replaced by asterisks. The texts of messages and errors are not
// searched for secrets.
package logging
