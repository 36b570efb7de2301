package value

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"strings"

	"klogfs/internal/base/diagnose"
)

// Limits of a text. They are above those of the decoders, because tags add levels and values.
const (
	maxDepth  = 256
	maxValues = 1 << 20
)

const space = " \t\r\n"

// A Parser reuses its memory, so a Value is valid until the next call.
type Parser struct {
	text    []byte
	in      bytes.Buffer
	decoder jsontext.Decoder
	// open has the children of unfinished arrays and objects, and closed those of the others.
	open, closed []Value
	unescaped    []byte
}

// Parse parses one JSON value. It refuses invalid UTF-8, and an object that has a name twice.
func (p *Parser) Parse(text []byte) (*Value, error) {
	p.text, p.in = text, *bytes.NewBuffer(text) // the decoder doesn't copy a Buffer
	p.open, p.closed, p.unescaped = p.open[:0], p.closed[:0], p.unescaped[:0]
	p.decoder.Reset(&p.in)
	if len(bytes.TrimLeft(text, space)) == 0 {
		return nil, errors.New("the line has no JSON value")
	} else if err := p.parse(nil); err != nil {
		return nil, explain(err)
	}
	if rest := bytes.TrimLeft(text[p.decoder.InputOffset():], space); len(rest) > 0 {
		return nil, diagnose.At(len(text)-len(rest), "text after the JSON value; write one value per line")
	}
	return &p.open[0], nil
}

// parse adds the next value to open.
func (p *Parser) parse(name []byte) (err error) {
	v := Value{Name: name}
	switch kind := p.decoder.PeekKind(); {
	case len(p.open)+len(p.closed) >= maxValues:
		return fmt.Errorf("it has more than %d fields and elements", maxValues)
	case kind == '{' || kind == '[':
		err = p.parseChildren(&v, kind == '{')
	default:
		err = p.parseScalar(&v)
	}
	p.open = append(p.open, v)
	return err
}

func (p *Parser) parseScalar(v *Value) error {
	raw, err := p.decoder.ReadValue()
	if err != nil {
		return err
	}
	end := int(p.decoder.InputOffset())
	v.Raw = p.text[end-len(raw) : end : end]
	switch v.Text = v.Raw; raw[0] {
	case 'n':
	case 't', 'f':
		v.Kind = Bool
	case '"':
		if v.Kind, v.Text = String, v.Raw[1:len(raw)-1:len(raw)-1]; bytes.IndexByte(v.Text, '\\') >= 0 {
			from := len(p.unescaped)
			p.unescaped, err = jsontext.AppendUnquote(p.unescaped, raw)
			v.Text = p.unescaped[from:len(p.unescaped):len(p.unescaped)]
		}
	default:
		v.Kind = Number
	}
	return err
}

func (p *Parser) parseChildren(v *Value, isObject bool) error {
	if _, err := p.decoder.ReadToken(); err != nil {
		return err
	} else if p.decoder.StackDepth() > maxDepth {
		return fmt.Errorf("it is nested more than %d levels deep", maxDepth)
	}
	start, first := p.decoder.InputOffset()-1, len(p.open)
	for next := p.decoder.PeekKind(); next != '}' && next != ']'; next = p.decoder.PeekKind() {
		var name Value
		if isObject {
			if err := p.parseScalar(&name); err != nil {
				return err
			}
		}
		if err := p.parse(name.Text); err != nil {
			return err
		}
	}
	if _, err := p.decoder.ReadToken(); err != nil {
		return err
	}
	if v.Kind = Array; isObject {
		v.Kind = Object
	}
	from := len(p.closed)
	p.closed, p.open = append(p.closed, p.open[first:]...), p.open[:first]
	v.Raw, v.Children = p.text[start:p.decoder.InputOffset()], p.closed[from:]
	v.Text = v.Raw
	return nil
}

// Large reports whether the parser holds too much memory to be kept.
func (p *Parser) Large() bool { return cap(p.open)+cap(p.closed) > 1<<13 || len(p.text) > 1<<20 }

// explain rewords the library's errors.
func explain(err error) error {
	syntax, ok := errors.AsType[*jsontext.SyntacticError](err)
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return errors.New("the line ends within the JSON value; if the JSON is indented, jq -c . prints one value per line")
	case !ok:
		return err
	case errors.Is(err, jsontext.ErrDuplicateName):
		return diagnose.At(int(syntax.ByteOffset), "duplicate field %.40q", syntax.JSONPointer.LastToken())
	}
	return diagnose.At(int(syntax.ByteOffset), "invalid JSON: %s", strings.ToValidUTF8(syntax.Err.Error(), "?"))
}
