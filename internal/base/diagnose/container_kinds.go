package diagnose

import (
	"bytes"
	"encoding/binary"
	"strings"
)

// A container is a kind of file that has no lines, whatever newline bytes it has.
type container struct {
	// magic is at the position at. A question mark stands for any byte.
	at    int
	magic string
	// confirm is nil if the magic is enough. Otherwise, it gets at least size bytes.
	confirm func(start []byte) bool
	size    int
	// is completes the words "the input is".
	is     string
	advice Advice
}

const (
	sheetAdvice = "save the sheet as CSV in UTF-8"
	zipAdvice   = "print its files with unzip -p. If it is a workbook, " + sheetAdvice
	arrowAdvice = "convert it to lines of JSON, as Polars does with write_ndjson"
)

var wholeFile = Advice{
	Mount:   "write.blob stores a whole file as one value",
	Command: "the file write.blob of a mount stores a whole file as one value",
}

// containers has no magic that an ordinary text may begin with. The first match counts.
var containers = []container{
	{magic: "\x1f\x8b\x08", is: "compressed with gzip", advice: Advice{Mount: "pipe it through zcat"}},
	{magic: "\x1f\x9d\x90", is: "compressed with compress", advice: Advice{Mount: "pipe it through zcat"}},
	{magic: "\x28\xb5\x2f\xfd", is: "compressed with zstd", advice: Advice{Mount: "pipe it through zstdcat"}},
	{magic: "\x50\x2a\x4d\x18", is: "compressed with zstd", advice: Advice{Mount: "pipe it through zstdcat"}},
	{magic: "\xfd7zXZ\x00", is: "compressed with xz", advice: Advice{Mount: "pipe it through xzcat"}},
	{magic: "\x5d\x00\x00??\xff\xff\xff\xff", is: "compressed with lzma", advice: Advice{Mount: "pipe it through xzcat"}},
	{magic: "BZh?1AY&SY", is: "compressed with bzip2", advice: Advice{Mount: "pipe it through bzcat"}},
	{magic: "BZh?\x17rE8P", is: "compressed with bzip2", advice: Advice{Mount: "pipe it through bzcat"}},
	{magic: "\x04\x22\x4d\x18", is: "compressed with lz4", advice: Advice{Mount: "pipe it through lz4cat"}},
	{magic: "\x02\x21\x4c\x18", is: "compressed with lz4", advice: Advice{Mount: "pipe it through lz4cat"}},
	{magic: "\xff\x06\x00\x00sNaPpY", is: "compressed with snappy", advice: Advice{Mount: "pipe it through snzip -dc"}},
	{magic: "\x82SNAPPY\x00", is: "compressed with snappy", advice: Advice{Mount: "pipe it through snzip -dc"}},
	{magic: "\x89LZO\x00", is: "compressed with lzop", advice: Advice{Mount: "pipe it through lzop -dc"}},

	{magic: "PK\x03\x04", confirm: isWorkbook, is: "a workbook (xlsx or ods)", advice: Advice{Mount: sheetAdvice}},
	{magic: "\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1", is: "a workbook (xls), or another file of Microsoft Office", advice: Advice{Mount: sheetAdvice}},
	{magic: "PK\x03\x04", is: "a zip archive", advice: Advice{Mount: zipAdvice}},
	{magic: "PK\x05\x06", is: "an empty zip archive", advice: Advice{Mount: "check that it is the right file"}},
	{magic: "7z\xbc\xaf\x27\x1c", is: "a 7z archive", advice: Advice{Mount: "extract its files with 7z x"}},
	{magic: "Rar!\x1a\x07", is: "a RAR archive", advice: Advice{Mount: "extract its files with unrar x"}},
	{at: tarMagicAt, magic: "ustar", confirm: isTar, is: "a tar archive", advice: Advice{Mount: "pipe it through tar -xO"}},

	{magic: "PAR1\x15", is: "a Parquet file", advice: Advice{Mount: `convert it with duckdb -c "COPY (FROM 'FILE.parquet') TO 'FILE.jsonl'"`}},
	{magic: "Obj\x01", confirm: isAvro, size: 5, is: "an Avro container file", advice: Advice{
		Mount:   "convert it with avro-tools tojson, and use klogfs produce --format decoded --avro-json",
		Command: "convert it with avro-tools tojson, and use --format decoded --avro-json",
	}},
	{magic: "ORC", confirm: isORC, size: 8, is: "an ORC file", advice: Advice{Mount: "convert it to lines of JSON with orc-contents"}},
	{magic: "ARROW1\x00\x00", is: "an Arrow file", advice: Advice{Mount: arrowAdvice}},
	{magic: "FEA1\x00\x00\x00\x00", is: "a Feather file", advice: Advice{Mount: "convert it to lines of JSON, as pandas does with to_json"}},
	{magic: "\xff\xff\xff\xff???\x00?\x00\x00\x00", confirm: isArrowStream, is: "an Arrow stream", advice: Advice{Mount: arrowAdvice}},
	{magic: "SQLite format 3\x00", is: "an SQLite database", advice: Advice{
		Mount: `export a table with sqlite3 -json FILE 'SELECT * FROM name' | sed '1s/.//; s/.$//'`,
	}},
	{at: 8, magic: "DUCK??\x00\x00", is: "a DuckDB database", advice: Advice{Mount: `export a table with duckdb FILE -c "COPY name TO 'name.jsonl'"`}},
	{magic: "PGDMP\x01", is: "an archive of pg_dump", advice: Advice{Mount: "restore it, and export a table with COPY"}},
	{magic: "SEQ\x06", is: "a SequenceFile of Hadoop", advice: Advice{Mount: "print it with hadoop fs -text"}},
	{magic: "\x00\x00", confirm: isSegment, size: batchHeaderSize, is: "a segment of a Kafka log", advice: Advice{
		Mount:   "write.batch takes record batches",
		Command: "read its log directory with klogfs cat --format jsonl, and use --format jsonl",
	}},

	{magic: "%PDF-?.?", confirm: isPDF, size: 14, is: "a PDF file", advice: wholeFile},
	{magic: "\x89PNG\r\n", is: "a PNG image", advice: wholeFile},
	{magic: "\xff\xd8\xff", is: "a JPEG image", advice: wholeFile},
}

// isWorkbook looks for names in a zip archive.
func isWorkbook(start []byte) bool {
	for _, name := range []string{"xl/workbook.", "xl/worksheets/", "xl/_rels/", "xl/theme/", "xl/drawings/", "opendocument.spreadsheet"} {
		if bytes.Contains(start, []byte(name)) {
			return true
		}
	}
	return false
}

const tarMagicAt = 257

// isTar checks the zeros that end the name and the name of a link.
func isTar(start []byte) bool { return start[99] == 0 && start[tarMagicAt-1] == 0 }

// isAvro checks the number of entries of the header, because the byte 1 also separates the fields of Hive's text. Only a number
// that such a text may have there needs Avro's own entries, which may come after long ones.
func isAvro(start []byte) bool {
	isCount := start[4] < ' ' && !isOneOf(start[4], "\x01"+space)
	return isCount || start[4] < ' ' && bytes.Contains(start, []byte("avro."))
}

// isArrowStream checks the size of the first message and the position of its table, which are aligned.
func isArrowStream(start []byte) bool { return start[4]%8 == 0 && start[8]%4 == 0 && start[8] > 0 }

// isORC looks for the length of a compressed chunk, or for an index or the footer in Protobuf.
func isORC(start []byte) bool {
	const mostChunks = 8 // the length's highest byte
	isCompressed := start[5] <= mostChunks && (!isPrintable(start[3]) || !isPrintable(start[4]))
	isIndex := start[3] == '\n' && (start[5] == '\n' || start[5] == 0x12) && hasControls(start[:8])
	isEmpty := bytes.HasPrefix(start, []byte("ORC\x08\x03\x10"))
	return isCompressed || isIndex || isEmpty
}

// isPDF looks for the comment or the object after the first line.
func isPDF(start []byte) bool {
	rest := strings.TrimLeft(string(start[len("%PDF-1.7"):14]), " \r\n")
	return len(rest) < 6 && (strings.HasPrefix(rest, "%") || strings.Contains(rest, " 0"))
}

const batchHeaderSize = 61

// isSegment checks the header of a record batch: the length, the magic, the attributes, and that the offsets suffice for the records.
func isSegment(start []byte) bool {
	length := binary.BigEndian.Uint32(start[8:])
	offsets := uint64(binary.BigEndian.Uint32(start[23:])) + 1
	records := uint64(binary.BigEndian.Uint32(start[57:]))
	return length >= batchHeaderSize-12 && length < 1<<28 && start[16] == 2 && start[21] == 0 && offsets < 1<<24 && records <= offsets
}
