package format

import "klogfs/batch"

const headerShape = "expected a header as [name, value]"

// parseHeaders parses the headers of a record. Besides [[name, value]], it takes what other tools print: kcat's
// [name, value] and {name: [value]}, rpk's [{"key": name, "value": value}], and {name: value}.
func (p *Parser) parseHeaders(r *ProducerRecord) (err error) {
	switch {
	case p.acceptWord("null"):
	case p.accept('['):
		err = p.parseList(']', p.parseHeader)
	case p.accept('{'):
		err = p.parseList('}', p.parseHeaderMember)
	default:
		err = p.unexpected(p.pos, `expected an array of headers, such as [["name","value"]]`)
	}
	r.Headers = p.headers
	return err
}

// parseList parses elements with commas between them, and the character after the last one.
func (p *Parser) parseList(end byte, element func() error) error {
	for first := true; !p.accept(end); first = false {
		if !first {
			if err := p.expect(',', "expected a comma or the end of the headers"); err != nil {
				return err
			}
		}
		if err := element(); err != nil {
			return err
		}
	}
	return nil
}

// parseHeader parses one header in an array.
func (p *Parser) parseHeader() error {
	at := p.pos
	if p.accept('{') {
		return p.parseHeaderObject(at)
	}
	isPair := p.accept('[')
	if !isPair && (p.pos == len(p.line) || p.line[p.pos] != '"') {
		return p.unexpected(p.pos, headerShape)
	}
	name, err := p.parseBytes()
	if err == nil {
		err = p.expect(',', headerShape)
	}
	if err == nil {
		err = p.parseHeaderValue(at, name)
	}
	if err == nil && isPair {
		err = p.expect(']', headerShape)
	}
	return err
}

// parseHeaderObject parses the rest of {"key": name, "value": value}.
func (p *Parser) parseHeaderObject(at int) error {
	var key, value []byte
	err := p.parseList('}', func() error {
		name, err := p.parseName()
		switch {
		case err != nil:
		case string(name) == "key" && key == nil:
			key, err = p.parseBytes()
		case string(name) == "value" && value == nil:
			value, err = p.parseBytes()
		default:
			err = p.errorAt(at, headerShape)
		}
		return err
	})
	if err != nil {
		return err
	}
	return p.addHeader(at, key, value)
}

// parseHeaderMember parses a name with a value, or with an array of them.
func (p *Parser) parseHeaderMember() error {
	at := p.pos
	name, err := p.parseName()
	if err != nil {
		return err
	}
	if p.accept('[') {
		return p.parseList(']', func() error { return p.parseHeaderValue(at, name) })
	}
	return p.parseHeaderValue(at, name)
}

func (p *Parser) parseHeaderValue(at int, name []byte) error {
	value, err := p.parseBytes()
	if err != nil {
		return err
	}
	return p.addHeader(at, name, value)
}

// addHeader adds the header that begins at a position.
func (p *Parser) addHeader(at int, name, value []byte) error {
	switch {
	case name == nil:
		return p.errorAt(at, "header without a name")
	case len(p.headers) == batch.MaxHeaders:
		return p.errorAt(at, "%v; put them into the value", batch.ErrTooManyHeaders)
	}
	p.headers = append(p.headers, batch.RecordHeader{Key: name, Value: value})
	return nil
}
