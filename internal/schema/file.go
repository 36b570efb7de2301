package schema

// Dir is the directory in each partition of a mount that has a File for each ID.
const Dir = "schema"

// File is the JSON in such a file: the schema, or the reason why it is missing.
type File struct {
	*Schema
	// ForKeys is Schema.Key.
	ForKeys *Schema `json:"key,omitempty"`
	Error   string  `json:"error,omitzero"`
}
