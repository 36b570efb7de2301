package avro

import (
	"bytes"

	"klogfs/internal/schema/value"
)

// noteNotAvro notes that the value isn't Avro's JSON, if a condition holds.
func (b *builder) noteNotAvro(condition bool) {
	if condition && b.trials == 0 {
		b.clues.notAvro = true
	}
}

// noteReading notes how a value of a union is written.
func (b *builder) noteReading(n *node, v *value.Value, r reading) {
	if !r.tagged || b.trials > 0 {
		b.noteNotAvro(v.Kind != value.Null)
		return
	}
	c := &b.clues
	c.tag = true
	b.noteNotAvro(string(v.Children[0].Name) != n.names[r.branch]) // Avro's tags have the namespace
	hasBytes := n.children[r.branch].hasBytes()
	c.bytesTag = c.bytesTag || hasBytes
	if !n.isTagged() {
		c.needlessTag = true
		c.needlessBytesTag = c.needlessBytesTag || hasBytes
	}
}

// noteOwnBytes notes bytes or a decimal that only klogfs's dialect has.
func (b *builder) noteOwnBytes() {
	if b.trials == 0 {
		b.clues.notAvro = true
		b.clues.ownBytes = true
	}
}

// noteText notes a string for the type bytes or fixed.
func (b *builder) noteText(n *node, v *value.Value) {
	c := &b.clues
	if len(v.Text) == 0 || b.trials > 0 {
		return
	}
	if c.text == nil {
		c.text = v
	}
	if !n.isDecimal() {
		c.notOwn = c.notOwn || b.dialect == maybeAvro && !isOwnBytes(n, v)
		return
	}
	switch digits, points, others := countCharacters(v.Text); {
	case digits == 0 || others > 0:
		c.notOwn = true
	case digits > 1 && digits == len(v.Text) && v.Text[0] == '0':
		c.leadingZero = true
		c.text = v
	case digits > 1 && points > 0:
		c.point = true
	}
}

func isOwnBytes(n *node, v *value.Value) bool {
	_, err := appendOwnBytes(nil, n, v)
	return err == nil
}

// countCharacters counts the digits of a text, its points and commas, and the characters that no number has.
func countCharacters(text []byte) (digits, points, others int) {
	for _, c := range text {
		switch {
		case c >= '0' && c <= '9':
			digits++
		case c == '.' || c == ',':
			points++
		case bytes.IndexByte([]byte("+-eE "), c) < 0:
			others++
		}
	}
	return digits, points, others
}

func (n *node) isDecimal() bool {
	return n.logical.form == formDecimal || n.logical.form == formBigDecimal
}
