package wire

// ExtendedUser is the block of options with which galgo's client creates or renames a user that Iggy cannot have. The name
// may then have 1 to 255 bytes, and an empty password means none. A server that does not know it refuses the option.
//
// It has one entry, galgo.extended = true. Key and value are each [u8 kind][u32 length][bytes].
const ExtendedUser = "\x02\x0e\x00\x00\x00galgo.extended" + "\x03\x01\x00\x00\x00\x01"
