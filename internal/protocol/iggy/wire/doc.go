// Package wire encodes and decodes versions 0.11 and 0.12 of Iggy's binary protocol, for clients and servers. It does no I/O
// besides ReadFrame. Messages use the format of package batch. Metadata requests and responses use the format of
// package schema, as does the metadata log.
//
// A frame is a 256-byte header and a body; the header holds their total length. All integers are
// little-endian.
//
//	request   ReadFrame -> DecodeRequestHeader -> Decode…Request(body)
//	reply     ReplyHeader.AppendFrame(body); if Operation.ResultFramed, the body
//	          starts with schema.AppendResultOK or is schema.AppendResultError
//	client    request Append, RequestHeader.AppendFrame; ParseReply
//
// Decoders follow three rules. Returned byte slices alias the input, and strings are copies. A
// length is checked against the available bytes before anything is allocated for it. An error wraps
// codec.ErrUndecodable (a body), batch.ErrCorrupt (a batch) or ErrHeader (a header), names the
// field, and carries the galgo.Code for the client.
//
// Encoders require valid input: a name, key or password of more than 255 bytes is a bug of the
// caller and panics. Validate user input first, with galgo.Identifier.Validate, galgo.ValidateName,
// schema.ValidateUsername, schema.ValidatePassword, codec.NewOptions or codec.AppendUserHeaders.
//
// Trailing bytes in a request body are ignored, unless the body ends in options or a batch. A reply body must have no
// trailing bytes.
package wire
