package schema

// Actor identifies a signed-in user outside the log. Born shows whether the id still belongs to the
// same user.
type Actor struct {
	User uint32
	Born uint64
}
