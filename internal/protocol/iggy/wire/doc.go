// Package wire is protocol 0.11 between clients and servers: frames, and the bodies of requests and replies, in both
// directions. It is pure: bytes in, values out, and back. Messages are in the format of package batch; requests and
// answers about the metadata in that of package schema, which the log has too.
//
// A frame is a header of 256 bytes and a body; the header holds the length of both. Every integer is little-endian.
//
//	request   ReadFrame -> DecodeRequestHeader -> Decode…Request(body)
//	reply     ReplyHeader.AppendFrame(body), where a body whose operation is result framed starts with
//	          schema.AppendResultOK or is schema.AppendResultError
//	client    request Append, RequestHeader.AppendFrame; ParseReply
//
// Decoders keep to three rules. Byte slices they return alias their input, strings are copies. Nothing is allocated by a
// length that was not compared with the bytes that are there. An error wraps codec.ErrUndecodable (a body),
// batch.ErrDamaged (a batch) or ErrHeader (a header), names the field, and carries the galgo.Code that a client would be
// told.
//
// Encoders take what is valid: a name, key or password of more than 255 bytes is a bug of the caller and panics. Whoever
// takes values from people checks them first (galgo.Identifier.Validate, galgo.ValidateName, schema.ValidateUsername,
// schema.ValidatePassword, codec.NewOptions, codec.AppendUserHeaders).
//
// A request body may have bytes behind its last field, which are ignored, unless it ends in options or in a batch. A reply
// body has none.
//
//	frame.go header.go eviction.go      frames, and the headers of each kind
//	operation.go command.go version.go  what a header can name
//	request_*.go reply_*.go             bodies, by subject
//	routing.go groups_status.go         bodies about the nodes of a cluster, both ways
package wire
