package diagnose

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strings"
)

// A Warning is about a line that is stored, but probably not as the user means it. The zero value stands for no warning.
type Warning struct {
	// End is the position after the line.
	End int
	// Message is the same for all warnings of a kind.
	Message string
	Advice  Advice
}

const (
	bom   = "\ufeff"
	space = " \t\r\n"
)

// Values returns the warnings for the start of an input whose lines are stored byte for byte. The separator may be empty.
func Values(start, separator []byte) []Warning {
	end := endOfLine(start)
	all := []Warning{lineEnds(start), indented(start, separator), HeaderRow(start, separator), QuotedCommas(start, separator)}
	all = append(all, cutBinary(start, separator))
	if bytes.HasPrefix(start, []byte(bom)) {
		all = append(all, Warning{end, "a byte order mark is stored with the record", Always(`to drop it, use sed '1s/^\xef\xbb\xbf//'`)})
	}
	if whole := bytes.LastIndexByte(start, '\n') + 1; len(separator) == 0 { // with keys, all lines are checked
		all = append(all, Encoding(start[:whole], nil))
	}
	return withoutEmpty(all)
}

// TSV is like Values, for the format TSV.
func TSV(start []byte) []Warning {
	tab := []byte("\t")
	return withoutEmpty([]Warning{HeaderRow(start, tab), QuotedCommas(start, tab)})
}

func withoutEmpty(all []Warning) []Warning {
	return slices.DeleteFunc(all, func(w Warning) bool { return w.Message == "" })
}

// CRLF returns the warning for a line whose CR is stored.
func CRLF(end int) Warning {
	return Warning{end, "the CR of CRLF is stored with the value", Always(`to drop it, use sed 's/\r$//'`)}
}

// lineEnds warns if the first line doesn't end with LF alone.
func lineEnds(start []byte) Warning {
	line := start[:endOfLine(start)]
	returns := bytes.Count(bytes.TrimRight(line, "\r\n"), []byte("\r"))
	isOnlyLine := len(line) == len(start)
	switch {
	case isOnlyLine && returns > 0 && !hasControls(line) && (returns > 1 || !bytes.HasSuffix(line, []byte("\n"))):
		return Warning{len(line), "a CR alone doesn't end a line", Always(`if the lines end with CR, pipe them through tr '\r' '\n'`)}
	case bytes.HasSuffix(line, []byte("\r\n")):
		return CRLF(len(line))
	}
	return Warning{}
}

// cutBinary warns of binary data with several lines, because its newline bytes are probably no borders of records.
func cutBinary(start, separator []byte) Warning {
	end := endOfLine(start)
	sample := bytes.ReplaceAll(start[:min(len(start), StartBytes)], separator, nil)
	if end == len(start) || bytes.IndexByte(sample, 0) < 0 {
		return Warning{}
	}
	return Warning{end, "the input is binary, but each newline byte in it ends a record", Advice{
		Mount:   "write.blob stores a whole file as one value, and write.jsonl copies the records of records.jsonl",
		Command: "to copy binary records, use --format jsonl for both klogfs cat and klogfs produce; " + wholeFile.Command,
	}}
}

// indented warns if the first line that isn't blank begins a JSON document, and the next lines continue it.
func indented(start, separator []byte) Warning {
	text := bytes.TrimLeft(start, bom+space)
	end := len(start) - len(text) + endOfLine(text)
	_, value, _ := bytes.Cut(text[:endOfLine(text)], separator)
	if !beginsDocument(text) && !beginsDocument(start[end-len(value):]) {
		return Warning{}
	}
	return Warning{end, "the input looks like indented JSON, but each line is stored as a record", Always(
		"jq -c . prints a line for each document, and jq -c '.[]' for each element of an array; before 1.7, jq rounds long numbers")}
}

// beginsDocument reports whether a text is JSON as far as it goes, and its first line ends within an object or an array.
func beginsDocument(text []byte) bool {
	line := bytes.Trim(text[:endOfLine(text)], space)
	if len(line) == 0 || !isOneOf(line[0], "{[") || endOfJSON(line) > 0 {
		return false
	}
	err := json.NewDecoder(bytes.NewReader(text[:min(len(text), StartBytes)])).Decode(new(json.RawMessage))
	if err != nil && len(line) == 1 { // people leave comments and commas in their JSON
		return bytes.HasPrefix(bytes.TrimLeft(text[1:], space+"{["), []byte(`"`)) || errors.Is(err, io.ErrUnexpectedEOF)
	}
	isContinued := isOneOf(line[len(line)-1], "{[,") || endOfLine(text) < len(text)
	return err == nil || isContinued && errors.Is(err, io.ErrUnexpectedEOF)
}

// HeaderRow warns if the first line has the names of columns.
func HeaderRow(start, separator []byte) Warning {
	end := endOfLine(start)
	if !isOfSpreadsheet(separator) || end > StartBytes {
		return Warning{}
	}
	key, value, _ := strings.Cut(strings.ToLower(string(start[:end])), string(separator))
	key = strings.Trim(key, bom+space+`"`)
	value = strings.Trim(value, space+`"`)
	nextKey, _, _ := bytes.Cut(start[end:][:endOfLine(start[end:])], separator)
	// Other names can be told from data only if the next key differs in kind.
	const digits = "0123456789"
	isNameOfValue := value != "" && !isOneOf(value[0], digits) && !strings.ContainsAny(value, "{[")
	areNames := isNameOfKey(key) && isNameOfValue && bytes.ContainsAny(nextKey, digits)
	if key == "key" && value == "value" || key == "sep=" || areNames {
		return Warning{end, "a header row is taken for a record", Always("leave it out with tail -n +2")}
	}
	return Warning{}
}

func isNameOfKey(name string) bool {
	last := name[strings.LastIndexAny(name, " _")+1:]
	return (last == "id" || last == "key") && !strings.ContainsAny(name, "0123456789")
}

// endOfLine returns the position after the first line.
func endOfLine(text []byte) int {
	if i := bytes.IndexByte(text, '\n'); i >= 0 {
		return i + 1
	}
	return len(text)
}

func isOneOf(c byte, set string) bool { return strings.IndexByte(set, c) >= 0 }
