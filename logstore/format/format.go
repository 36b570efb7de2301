package format

// Format is a text format for records, with one line for each record.
type Format int8

// The text formats.
const (
	// Values has each record's value unchanged. A null value is an empty line.
	Values Format = iota
	// JSONL has each record as a JSON object.
	JSONL
	// TSV has each record's key and value in the text format of PostgreSQL's COPY.
	TSV
	// Decoded has each record's value as a JSON document: decoded with its schema, as it is if it is JSON, or else as a
	// string. Parsing it needs an Encoder.
	Decoded

	// Rows has each record as a JSON object for queries, with its key and value decoded. It can't be parsed.
	Rows
	// Count is the number of formats.
	Count
)

// Version is a version of the formats. Saved lengths of text are of one version, so increase it whenever
// the text of a record changes.
const Version = 1

// MaxUnsplit is the maximum size, in bytes, of a batch that is formatted at once. Larger batches are
// formatted in pieces, as they are read.
const MaxUnsplit = 1 << 20

// String returns the name of the format.
func (f Format) String() string { return [...]string{"values", "jsonl", "tsv", "decoded", "rows"}[f] }

// Suffix returns the end of the names of files in the format.
func (f Format) Suffix() string {
	return [...]string{"", ".jsonl", ".tsv", ".decoded.jsonl", ".rows.jsonl"}[f]
}

// Decodes reports whether the text depends on schemas.
func (f Format) Decodes() bool { return f == JSONL || f == Decoded || f == Rows }

// AppendJSONBytes appends b as a JSON value to dst: a string if b is valid UTF-8, null if b is nil,
// else {"base64":"…"}.
func AppendJSONBytes(dst, b []byte) []byte {
	w := textWriter{b: dst}
	w.jsonBytes(b)
	return w.b
}
