package load

import (
	"bytes"
	"fmt"

	"klogfs/internal/base/diagnose"
	"klogfs/internal/base/lazy"
	"klogfs/internal/base/system"
	"klogfs/internal/base/usertext"
	"klogfs/logstore/format"
	"klogfs/logstore/produce"
)

// checkStart refuses an input that has no lines. Unless the user has chosen a format, it also refuses one whose lines aren't values.
func checkStart(in *Input, start []byte, opts *Options) error {
	if problem := diagnose.Container(start); problem != nil && !opts.Force {
		return fmt.Errorf("%s: %s", in.name, problem.ForCommand())
	}
	if !opts.FormatIsDefault {
		return nil
	}
	const asValues = "to store its lines as they are, add --format values"
	if err := usertext.CheckEncoding(start); err != nil && !opts.Force {
		return fmt.Errorf("%s: %w; %s", in.name, err, asValues)
	}
	text := bytes.TrimLeft(start, usertext.BOM+space)
	if beginsWithRecord(text) {
		return fmt.Errorf("%s: the input has whole records in JSON: add --format jsonl; %s", in.name, asValues)
	}
	if len(opts.Syntax.Separator) > 0 && isFromWindows(start) && !opts.Force {
		const strip = `pipe it through sed '1s/^\xef\xbb\xbf//; s/\r$//'`
		return fmt.Errorf("%s: the input has a byte order mark or CRLF, which would become part of a key or value: %s; %s", in.name, strip, asValues)
	}
	if diagnose.IsIndented(text, opts.Syntax.Separator) {
		const compact = "pipe it through jq -c ., or jq -c '.[]' for the elements of an array (before 1.7, jq rounds long numbers)"
		return fmt.Errorf("%s: the input is indented JSON, but each line would be a record: %s; %s", in.name, compact, asValues)
	}
	return nil
}

// isFromWindows reports whether a text begins with a byte order mark, or its first line ends with CRLF.
func isFromWindows(start []byte) bool {
	line, _, _ := bytes.Cut(start, newline)
	return bytes.HasPrefix(line, []byte(usertext.BOM)) || bytes.HasSuffix(line, []byte("\r"))
}

// recordStart matches the fields that klogfs and kcat -J print before the key and the value, which may be longer than a block.
var recordStart = lazy.Regexp(`^\{[^{}\n]*"offset":\d+,[^{}\n]*"(timestampType|tstype)":`)

// beginsWithRecord reports whether a text begins with a record as klogfs cat --json, kcat -J or rpk print it.
func beginsWithRecord(text []byte) bool {
	if !bytes.HasPrefix(text, []byte("{")) {
		return false
	}
	size, _ := new(scanner).scan(text, true) // with a fault, the size is 0
	if size == 0 {
		return recordStart().Match(text)
	}
	line := appendCompact(nil, text[:size])
	has := func(field string) bool { return bytes.Contains(line, []byte(`"`+field+`":`)) }
	// An application's own values may have a "value" and an "offset", too.
	if !has("timestampType") && (!has("offset") || !has("partition")) {
		return false
	}
	syntax := format.Syntax{Format: format.JSONL, Force: true}
	return new(format.Parser).ParseAs(&syntax, line, new(format.ProducerRecord)) == nil
}

// checkFiles checks the starts of files before anything is stored.
func checkFiles(inputs []*Input, opts *Options) error {
	buf := make([]byte, leastBlockBytes)
	for _, in := range inputs {
		if err := checkStart(in, in.peek(buf, 0), opts); err != nil {
			return err
		}
	}
	return nil
}

// inspectFiles shows the router lines from all parts of a large copy. Its first block may have only one partition of the source.
func inspectFiles(inputs []*Input, s *format.Syntax, partitions, blockBytes int) error {
	const spots, spotBytes = 128, 16 << 10
	var total int64
	for _, in := range inputs {
		total += max(in.Size, 0)
	}
	if s.Format != format.JSONL || partitions == 1 || len(inputs) == 1 && total <= int64(blockBytes) {
		return nil
	}
	var lines []byte
	buf := make([]byte, spotBytes)
	for _, in := range inputs {
		for at := int64(0); at < in.Size; at += max(total/spots, spotBytes) {
			text := in.peek(buf, at)
			if at > 0 {
				_, text, _ = bytes.Cut(text, newline)
			}
			lines = append(lines, text[:bytes.LastIndexByte(text, '\n')+1]...)
		}
	}
	return produce.Inspect(s, lines, partitions)
}

// peek returns a part of a file that can be read twice, and otherwise nothing. The reader reports errors.
func (in *Input) peek(buf []byte, at int64) []byte {
	if in.Size <= 0 {
		return nil
	}
	if mounted, err := system.IsFUSE(in.path); mounted || err != nil { // a read there can wait for a cluster, or for new records
		return nil
	}
	f, err := openFile(in.path)
	if err != nil {
		return nil
	}
	defer f.Close() //nolint:errcheck // it was only read
	n, _ := f.ReadAt(buf, at)
	return buf[:n]
}
