package format

import "encoding/base64"

// parseKeyOrValue is like parseBytes, but also takes any other JSON, and returns its text.
func (p *Parser) parseKeyOrValue() ([]byte, error) {
	p.skipSpace()
	at := p.pos
	if at < len(p.line) && p.line[at] == '"' {
		return p.parseString()
	}
	if p.acceptWord("null") {
		return nil, nil
	}
	if p.acceptBase64() {
		inner := p.pos
		data, err := p.parseBase64()
		if err == nil {
			return data, nil
		}
		p.pos = inner
		if !p.hasFieldsAfterBase64() {
			return nil, err
		}
	}
	p.pos = at
	return p.parseAnyJSON()
}

// hasFieldsAfterBase64 reports whether an object that begins with {"base64": goes on with other fields, and so stands for no bytes.
// "error" doesn't count, because decoded.jsonl has it beside the bytes that it can't decode.
func (p *Parser) hasFieldsAfterBase64() bool {
	return p.skipValue() == nil && p.accept(',') && !p.acceptWord(`"error"`)
}

// parseBytes parses a string, null, or {"base64":"…"}.
func (p *Parser) parseBytes() ([]byte, error) {
	p.skipSpace()
	at := p.pos
	switch {
	case p.pos < len(p.line) && p.line[p.pos] == '"':
		return p.parseString()
	case p.acceptWord("null"):
		return nil, nil
	case p.acceptBase64():
		return p.parseBase64()
	}
	return nil, p.unexpected(at, `expected a string, null or {"base64":"…"}`)
}

// acceptBase64 reports whether {"base64": is next. It skips as much of that as there is.
func (p *Parser) acceptBase64() bool {
	if !p.accept('{') {
		return false
	}
	name, err := p.parseString()
	return err == nil && string(name) == "base64" && p.accept(':')
}

// parseBase64 parses the rest of a value that begins with {"base64":.
func (p *Parser) parseBase64() ([]byte, error) {
	p.skipSpace()
	at := p.pos
	text, err := p.parseString()
	if err != nil {
		return nil, err
	}
	start := len(p.unescaped)
	p.unescaped, err = base64.StdEncoding.AppendDecode(p.unescaped, text)
	if err != nil {
		return nil, p.errorAt(at, "invalid base64")
	}
	err = p.expect('}', `expected the end of {"base64":"…"}; remove its other fields, or make a string of the object with jq's tojson`)
	return p.unescaped[start:len(p.unescaped):len(p.unescaped)], err
}
