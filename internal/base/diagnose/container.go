package diagnose

import "bytes"

// StartBytes is how much of the start of an input Container needs.
const StartBytes = 4 << 10

// containers has the kinds of files that have no lines, whatever newline bytes they have. No ordinary text has one of these
// magics, and each comes before the first newline byte of its file.
var containers = []struct {
	// magic is at the position at.
	at    int
	magic string
	// is completes the words "the input is".
	is, advice string
}{
	{0, "\x1f\x8b\x08", "compressed with gzip", "pipe it through zcat"},
	{0, "\x28\xb5\x2f\xfd", "compressed with zstd", "pipe it through zstdcat"},
	{0, "\xfd7zXZ\x00", "compressed with xz", "pipe it through xzcat"},
	{4, "1AY&SY", "compressed with bzip2", "pipe it through bzcat"},
	{0, "\x04\x22\x4d\x18", "compressed with lz4", "pipe it through lz4cat"},
	{0, "PK\x03\x04", "a workbook (xlsx or ods), or another zip archive", "save the sheet as CSV, or print the files with unzip -p"},
	{0, "\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1", "a workbook (xls), or another file of Microsoft Office", "save the sheet as CSV"},
	{256, "\x00ustar", "a tar archive", "pipe it through tar -xO"},
	{0, "PAR1\x15", "a Parquet file", `convert it with duckdb -c "COPY (FROM 'FILE.parquet') TO 'FILE.jsonl'"`},
}

// Container returns a problem if an input is compressed, an archive, a workbook or Parquet, and otherwise nil.
func Container(start []byte) *Problem {
	for i := range containers {
		c := &containers[i]
		if len(start) > c.at && bytes.HasPrefix(start[c.at:], []byte(c.magic)) {
			return &Problem{Reason: "the input is " + c.is, Advice: Advice{
				Mount:   c.advice + "; to store its lines as they are, use klogfs produce --force",
				Command: c.advice + "; to store its lines as they are, add --force",
			}}
		}
	}
	return nil
}
