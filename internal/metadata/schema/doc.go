// Package schema defines the requests and responses of the metadata group, and their encodings. The
// bytes are stored in logs and snapshots and sent between nodes, so they must never change. They
// equal those of Iggy's protocol 0.11; a protocol with other layouts translates to them.
package schema
