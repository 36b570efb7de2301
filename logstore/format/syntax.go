package format

import (
	"errors"
	"fmt"

	"klogfs/batch"
	"klogfs/internal/base/usertext"
)

// A Syntax says how lines become records.
type Syntax struct {
	Format Format
	// Separator ends the key in a line of the format Values or Decoded.
	Separator []byte
	// EmptyIsNull makes an empty key or value null in these formats.
	EmptyIsNull bool
	// Headers are added to those of each record.
	Headers []batch.RecordHeader
	// Encoder is for the format Decoded, and for the field "decoded" of JSONL. Without one, that field is ignored.
	Encoder Encoder
	// Router, unless it is nil, chooses the partitions, and may refuse lines.
	Router Router
	// Force takes lines that are valid, but don't mean what their writer wants: a line without the separator or with one within its key,
	// a spreadsheet's quotes, and a record of rpk that has lost bytes.
	Force bool
	// IsUTF8 is set if the lines are known to be valid UTF-8. Checking many at once is several times as fast.
	IsUTF8 bool
}

// IsPlain reports whether each line is only a value.
func (s *Syntax) IsPlain() bool {
	return s.Format == Values && len(s.Separator) == 0 && len(s.Headers) == 0 && !s.EmptyIsNull
}

// IsBlank is like that of the format. With a separator, an empty line is skipped too, as kcat does.
func (s *Syntax) IsBlank(line []byte) bool {
	return s.Format.IsBlank(line) || len(line) == 0 && len(s.Separator) > 0
}

// An Encoder encodes JSON with the schemas of one topic. Its methods append to buf, and make r refer to what they have
// appended. They may change r.Headers. It is safe for concurrent use.
type Encoder interface {
	// EncodeValue sets the value to that of a line in the format Decoded. It also encodes a key that r has, if the topic's keys have a schema.
	EncodeValue(buf []byte, r *ProducerRecord, line []byte) ([]byte, error)
	// EncodeMissing sets the key and the value to those in the field "decoded", unless r has them already, and the user
	// hasn't chosen another schema for them. decoded is nil if the line lacks it.
	EncodeMissing(buf []byte, r *ProducerRecord, decoded []byte, hasKey, hasValue bool) ([]byte, error)
	// Disagrees returns "key" or "value" if r has that, and the field "decoded" is known to have another one.
	Disagrees(r *ProducerRecord, decoded []byte, hasKey, hasValue bool) string
}

// ErrNoSchema is wrapped by the errors of an Encoder that say nothing about the line, because its schema is missing.
var ErrNoSchema = errors.New("no schema")

// ParseAs is like Parse, for any syntax.
func (p *Parser) ParseAs(s *Syntax, line []byte, r *ProducerRecord) (err error) {
	if p.unescaped == nil {
		p.unescaped = make([]byte, 0, 1<<10) // so that an empty key or value is a part of it, and not nil
	}
	p.line = usertext.TrimLine(line)
	p.pos = 0
	p.unescaped = p.unescaped[:0]
	p.headers = p.headers[:0]
	p.origin = Origin{IsEncoded: s.Format == Decoded}
	switch s.Format {
	case Values:
		p.line = line
		err = p.splitLine(s, r)
	case TSV:
		err = p.parseTSV(s, r)
	case Decoded:
		err = p.parseDecoded(s, r)
	default:
		err = p.parseJSON(r, s)
	}
	if len(s.Headers) > 0 {
		p.headers = append(append(p.headers[:0], r.Headers...), s.Headers...)
		r.Headers = p.headers
	}
	return err
}

// parseDecoded parses a line of the format Decoded.
func (p *Parser) parseDecoded(s *Syntax, r *ProducerRecord) (err error) {
	if err := p.splitLine(s, r); err != nil {
		return err
	}
	value := r.Value
	switch {
	case s.Encoder == nil:
		err = fmt.Errorf("%w is known", ErrNoSchema)
	case value == nil:
		p.unescaped, err = s.Encoder.EncodeValue(p.unescaped, r, []byte("null"))
	default:
		p.unescaped, err = s.Encoder.EncodeValue(p.unescaped, r, value)
	}
	if err != nil {
		return invalidLine(p.decodedProblem(err, len(p.line)-len(value)))
	}
	return nil
}
