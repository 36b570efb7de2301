package format

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"math"
	"math/bits"
	"slices"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"

	"klogfs/internal/base/diagnose"
	"klogfs/internal/base/lazy"
)

// The fields of a JSON object that are parsed, as bits. Other fields tell where a record came from.
const (
	fieldTimestamp = 1 << iota
	fieldKey
	fieldValue
	fieldHeaders
	fieldDecoded
)

// parseJSON parses a JSON object in the format JSONL. It may also be one of kcat -J or of rpk. All fields
// except the value are optional. An unknown field is an error, because it may be a misspelled one.
func (p *Parser) parseJSON(r *ProducerRecord, s *Syntax) error {
	p.escapes = escapes{}
	if !s.IsUTF8 && !utf8.Valid(p.line) && !kcatStart().Match(p.line) {
		return p.notUTF8(`write binary data as {"base64":"…"}`)
	}
	if p.accept('[') {
		return p.errorAt(p.pos-1, "expected a JSON object, not an array; jq -c '.[]' prints one object per line")
	}
	if !p.accept('{') {
		return p.adviseAt(p.pos, p.jsonAdvice(p.pos, p.otherFormatAdvice()), `expected a JSON object such as {"value":"text"}`)
	}
	seen := 0
	for first := true; !p.accept('}'); first = false {
		if !first {
			if err := p.expect(',', "expected a comma or the end of the object"); err != nil {
				return err
			}
			if p.accept('}') {
				return p.errorAt(p.pos-1, "expected a string after the comma; remove the comma after the last field")
			}
		}
		p.skipSpace()
		at := p.pos
		field, err := p.parseField(r)
		if err != nil {
			return err
		}
		if seen&field != 0 {
			return p.errorAt(at, "duplicate field")
		}
		seen |= field
	}
	if p.skipSpace(); p.pos < len(p.line) {
		return p.errorAt(p.pos, "text after the JSON object; write one object per line, without commas between them, and end lines with LF or CRLF")
	}
	if err := p.checkLostBytes(r); err != nil && !s.Force {
		return err
	}
	return p.complete(r, s.Encoder, seen)
}

// kcatStart matches the start of a line of kcat -J. It has binary data byte for byte in its strings, so that isn't UTF-8.
var kcatStart = lazy.Regexp(`^\{"topic":"[^"]*","partition":\d+,"offset":\d+,"(tstype|broker)":`)

// rpkRecord matches a record as rpk prints it. The order of the fields tells its tombstone from a line of JSONL that has lost its
// value by mistake.
var rpkRecord = lazy.Regexp(`^\s*\{\s*"topic"(?s:.*)"timestamp":\s*-?\d+,\s*"partition":\s*\d+,\s*"offset":\s*\d+\s*\}\s*$`)

// complete gives a record the key and the value that only the field "decoded" has. seen has the fields of the line.
func (p *Parser) complete(r *ProducerRecord, e Encoder, seen int) (err error) {
	hasKey, hasValue := seen&fieldKey != 0, seen&fieldValue != 0
	switch {
	case seen&fieldDecoded != 0 && e != nil && string(p.decoded) != "null":
		if field := e.Disagrees(r, p.decoded, hasKey, hasValue); field != "" {
			return editedError(field)
		}
	case hasValue || rpkRecord().Match(p.line):
		p.decoded, hasKey, hasValue = nil, true, true
	default:
		return p.errorAt(len(p.line)-1, `missing field "value"; a tombstone has "value":null`)
	}
	p.origin.IsEncoded = !hasValue
	if e != nil {
		p.unescaped, err = e.EncodeMissing(p.unescaped, r, p.decoded, hasKey, hasValue)
	}
	if err != nil {
		return invalidLine(encoderProblem(err))
	}
	return nil
}

// parseField parses one field and returns its bit, 0 for an ignored field.
func (p *Parser) parseField(r *ProducerRecord) (int, error) {
	p.skipSpace()
	at := p.pos
	name, err := p.parseName()
	if err != nil {
		return 0, err
	}
	switch string(name) {
	case "value", "payload":
		r.Value, err = p.parseKeyOrValue()
		return fieldValue, err
	case "key":
		r.Key, err = p.parseKeyOrValue()
		return fieldKey, err
	case "timestamp", "ts":
		return fieldTimestamp, p.parseTimestamp(r)
	case "headers":
		return fieldHeaders, p.parseHeaders(r)
	case "decoded":
		p.decoded, err = p.parseAnyJSON()
		return fieldDecoded, err
	case "partition":
		p.origin.Partition, err = p.parseAnyJSON()
		return 0, err
	case "topic", "offset", "timestampType", "leaderEpoch", "tstype", "broker":
		return 0, p.skipValue()
	case "value_size":
		return 0, p.errorAt(at, "the record has no value, only its size; run rpk without --meta-only")
	}
	return 0, p.adviseAt(at, wholeLinesAdvice, "unknown field %.40q; fields are value, key, timestamp and headers, in lower case", name)
}

// parseName parses the name of a field, and the colon after it.
func (p *Parser) parseName() ([]byte, error) {
	name, err := p.parseString()
	if err != nil {
		return nil, err
	}
	return name, p.expect(':', "expected a colon after the field's name")
}

// skipSpace skips white space.
func (p *Parser) skipSpace() {
	for p.pos < len(p.line) && (p.line[p.pos] == ' ' || p.line[p.pos] == '\t' || p.line[p.pos] == '\r') {
		p.pos++
	}
}

// accept skips white space and then c, and reports whether c was next.
func (p *Parser) accept(c byte) bool {
	p.skipSpace()
	if p.pos < len(p.line) && p.line[p.pos] == c {
		p.pos++
		return true
	}
	return false
}

// expect is like accept, but returns an error with a message if c isn't next.
func (p *Parser) expect(c byte, message string) error {
	if !p.accept(c) {
		return p.unexpected(p.pos, message)
	}
	return nil
}

// unexpected returns an error with a message, unless the real cause is that the line has ended.
func (p *Parser) unexpected(at int, message string) error {
	if at == len(p.line) && at > 0 {
		message = "the line ends within the JSON object; if the JSON is indented, jq -c . prints one object per line"
	}
	return p.adviseAt(at, p.jsonAdvice(at, diagnose.Advice{}), "%s", message)
}

// acceptWord skips white space and then a word, and reports whether the word was next.
func (p *Parser) acceptWord(w string) bool {
	p.skipSpace()
	if len(p.line)-p.pos >= len(w) && string(p.line[p.pos:p.pos+len(w)]) == w {
		p.pos += len(w)
		return true
	}
	return false
}

// parseTimestamp parses a time in milliseconds since 1970, or −1 for no timestamp. For null, the
// record's timestamp stays unchanged.
func (p *Parser) parseTimestamp(r *ProducerRecord) error {
	if p.acceptWord("null") {
		return nil
	}
	at := p.pos
	for p.pos < len(p.line) && (p.line[p.pos] == '-' || p.line[p.pos] >= '0' && p.line[p.pos] <= '9') {
		p.pos++
	}
	ms, err := strconv.ParseInt(string(p.line[at:p.pos]), 10, 64)
	switch next := string(p.line[p.pos:min(p.pos+1, len(p.line))]); {
	case next == `"` && p.pos == at:
		return p.errorAt(at, "expected a time as a number, not a string in quotes; write milliseconds since 1970, as jq's tonumber or fromdate*1000 gives")
	case next == "." || next == "e" || next == "E":
		return p.errorAt(at, "the timestamp has a fraction or an exponent; write a whole number of milliseconds since 1970")
	case err != nil || ms < -1 || ms == math.MaxInt64:
		return p.unexpected(at, "expected a time in milliseconds since 1970")
	}
	r.Timestamp = ms
	return nil
}

// parseAnyJSON returns the text of any JSON value, without the white space around it.
func (p *Parser) parseAnyJSON() ([]byte, error) {
	p.skipSpace()
	from := p.pos
	err := p.skipValue()
	return slices.Clip(bytes.TrimRight(p.line[from:p.pos], " \t\r")), err
}

// skipValue skips any JSON value.
func (p *Parser) skipValue() error {
	p.skipSpace()
	if p.pos < len(p.line) && p.line[p.pos] == '"' {
		_, err := p.parseString()
		return err
	}
	if p.checker == nil {
		p.checker = NewJSONChecker()
	}
	if end := p.checker.skipSpace(p.line, p.checker.endOfValue(p.line, p.pos)); byteAt(p.line, end) == ',' || byteAt(p.line, end) == '}' {
		p.pos = end
		return nil
	}
	return p.skipOddValue()
}

// skipOddValue skips a value that is invalid or very deep, or is followed by something else than the rest of an object.
func (p *Parser) skipOddValue() error {
	at, depth := p.pos, 0
	for p.pos < len(p.line) {
		switch c := p.line[p.pos]; c {
		case '"': // parseString would refuse half of a surrogate pair, which the field "decoded" can have
			p.pos = endOfString(p.line, p.pos)
			continue
		case '{', '[':
			depth++
		case '}', ']', ',':
			if depth == 0 {
				return p.checkSkipped(at)
			}
			if c != ',' {
				depth--
			}
		}
		p.pos++
	}
	return p.checkSkipped(at)
}

// checkSkipped checks that the text from a position up to the next byte is a valid JSON value.
func (p *Parser) checkSkipped(at int) error {
	if json.Valid(p.line[at:p.pos]) {
		return nil
	}
	if p.pos == len(p.line) {
		at = p.pos
	}
	return p.unexpected(at, "invalid JSON value")
}

// indexSpecial returns the position of the first quote, backslash or control character of b at or
// after a position, or len(b) if there is none. It compares eight bytes at a time.
func indexSpecial(b []byte, at int) int {
	const ones, highs = 0x0101010101010101, 0x8080808080808080
	for ; at+8 <= len(b); at += 8 {
		x := binary.LittleEndian.Uint64(b[at:])
		quote, backslash := x^'"'*ones, x^'\\'*ones
		// found has the high bit set for each special byte. It may also be set for bytes
		// after the first special byte, but only the first counts.
		found := (quote-ones)&^quote | (backslash-ones)&^backslash | (x-' '*ones)&^x
		if found &= highs; found != 0 {
			return at + bits.TrailingZeros64(found)/8
		}
	}
	for at < len(b) && b[at] >= ' ' && b[at] != '"' && b[at] != '\\' {
		at++
	}
	return at
}

// parseString parses a string. The result is a part of the line if the string has no escape
// sequences.
func (p *Parser) parseString() ([]byte, error) {
	if err := p.expect('"', "expected a string"); err != nil {
		return nil, err
	}
	b, start, hasEscapes := p.line, len(p.unescaped), false
	for {
		from := p.pos
		p.pos = indexSpecial(b, from)
		run := b[from:p.pos:p.pos]
		switch {
		case p.pos == len(b):
			return nil, p.errorAt(p.pos, "string without an end")
		case b[p.pos] == '"' && !hasEscapes:
			p.pos++
			return run, nil
		case b[p.pos] == '"':
			p.pos++
			p.unescaped = append(p.unescaped, run...)
			return p.unescaped[start:len(p.unescaped):len(p.unescaped)], nil
		case b[p.pos] != '\\':
			return nil, p.errorAt(p.pos, "control character in a string; escape it")
		}
		hasEscapes = true
		p.unescaped = append(p.unescaped, run...)
		if err := p.parseEscape(); err != nil {
			return nil, err
		}
	}
}

// jsonEscapes maps a character after a backslash to the character that both stand for.
var jsonEscapes = [256]byte{
	'"': '"', '\\': '\\', '/': '/', 'b': '\b', 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t',
}

// parseEscape parses an escape sequence and appends its character to unescaped.
func (p *Parser) parseEscape() error {
	at := p.pos
	if at+1 < len(p.line) {
		if c := jsonEscapes[p.line[at+1]]; c != 0 {
			p.unescaped = append(p.unescaped, c)
			p.pos += 2
			return nil
		}
	}
	r, ok := p.parseUnicodeEscape()
	if utf16.IsSurrogate(r) {
		var low rune
		low, ok = p.parseUnicodeEscape()
		r = utf16.DecodeRune(r, low)
		ok = ok && r != utf8.RuneError
	}
	if !ok {
		return p.errorAt(at, "invalid escape sequence")
	}
	p.escapes.note(r, p.pos)
	p.unescaped = utf8.AppendRune(p.unescaped, r)
	return nil
}

// parseUnicodeEscape parses \uXXXX.
func (p *Parser) parseUnicodeEscape() (r rune, ok bool) {
	const size = len(`\uXXXX`)
	b := p.line[p.pos:min(p.pos+size, len(p.line))]
	if len(b) < size || b[0] != '\\' || b[1] != 'u' {
		return 0, false
	}
	for _, c := range b[2:] {
		if hexDigits[c] < 0 {
			return 0, false
		}
		r = r<<4 | rune(hexDigits[c])
	}
	p.pos += size
	return r, true
}
