package adminapi

// RenameAdvice explains why the schema registry refuses a rename, whose result is only the code of an invalid name.
const RenameAdvice = "a rename copies the subjects of its topics, so those of the new name must be writable and have no other schemas, " +
	"and the copy must fit schema_bytes_per_user and metadata_bytes and have at most 50,000 versions; " +
	"see galgo schema list --deleted, and delete them permanently or choose another name"
