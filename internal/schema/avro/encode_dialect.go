package avro

import (
	"bytes"
	"fmt"

	"klogfs/internal/schema/value"
)

// There are two dialects of JSON. klogfs writes bytes in base64, and decimals as digits. Avro's own JSON has a character for
// each byte of both, so "12" is the decimal 12 in one, and 0x3132 in the other. Avro's JSON tags each union that isn't null,
// and klogfs prints no tags. So a value without tags is in klogfs's dialect, unless the user says otherwise.

type dialect uint8

const (
	// ownDialect is what the decoder prints.
	ownDialect dialect = iota
	// maybeAvro takes a string as Avro's JSON wherever it can.
	maybeAvro
	// onlyAvro is Avro's JSON, by the user's choice.
	onlyAvro
)

const sayAvroJSON = `use klogfs produce --format decoded --avro-json, or "encoding":"avro-json" in decoded.valueSchema of write.jsonl`

// clues are what a value shows of its dialect. Trials add none.
type clues struct {
	tag, bytesTag bool
	// These are for a union with one branch besides null, which klogfs finds without a tag.
	needlessTag, needlessBytesTag bool
	// notAvro is set by anything that Avro's JSON can't have, and ownBytes if that stands for bytes or a decimal.
	notAvro, ownBytes bool
	// text is a string for bytes that isn't empty, or nil.
	text *value.Value
	// These are for decimals such as "09", which people rarely write, and "12.50", which bytes rarely spell.
	leadingZero, point bool
	// notOwn is set by a string that is neither base64 nor like a number.
	notOwn bool
}

// addRoot appends a whole value in the dialect that it has.
func (e *encoder) addRoot(b *builder, v *value.Value, avroJSON bool) error {
	if avroJSON {
		return b.addAs(onlyAvro, e.root, v)
	}
	ownErr := b.addAs(ownDialect, e.root, v)
	if b.fatal != nil || !e.hasBytes || ownErr == nil && !b.clues.raiseDoubt() {
		return ownErr
	}
	own := bytes.Clone(b.out[b.start:])
	avroErr := b.addAs(maybeAvro, e.root, v)
	c := &b.clues
	switch {
	case avroErr != nil && ownErr != nil && c.needlessTag && !c.notAvro:
		return avroErr
	case avroErr != nil || c.text == nil || ownErr == nil && (!c.raiseDoubt() || bytes.Equal(own, b.out[b.start:])):
		b.out = append(b.out[:b.start], own...)
		return ownErr
	case c.proveAvro() && !e.hasBareBytes:
		return nil
	}
	return c.refusal(v, ownErr)
}

// addAs begins the payload again.
func (b *builder) addAs(d dialect, root *node, v *value.Value) (err error) {
	b.out = b.out[:b.start]
	b.dialect = d
	b.clues = clues{}
	b.steps = 0
	clear(b.choices)
	if !root.isRaw {
		return b.add(root, v)
	}
	b.out, err = b.appendBytes(b.out, root, v) // see rawDecoder
	return err
}

// raiseDoubt reports whether a value that is valid in klogfs's dialect may be meant in the other one.
func (c *clues) raiseDoubt() bool {
	if c.text == nil || !c.mayBeAvro() {
		return false
	}
	return c.needlessTag || c.bytesTag || c.leadingZero || c.tag && !c.point
}

// mayBeAvro also allows for Avro's JSON in which other fields were edited.
func (c *clues) mayBeAvro() bool {
	return !c.notAvro || c.needlessBytesTag && (!c.ownBytes || c.leadingZero)
}

// proveAvro reports whether a value can only be meant as Avro's JSON.
func (c *clues) proveAvro() bool {
	return c.tag && !c.notAvro && !c.point && (c.notOwn || c.leadingZero)
}

// refusal returns the error for a value that Avro's JSON can have. ownErr is nil if klogfs's dialect can have it too.
func (c *clues) refusal(root *value.Value, ownErr error) error {
	switch {
	case c.proveAvro():
		return fmt.Errorf("this is Avro's own JSON, which can't be recognized in each value of this schema; %s", sayAvroJSON)
	case ownErr == nil:
		err := fmt.Errorf(`%s has two meanings, because Avro's own JSON has a character for each byte; for that JSON, %s; `+
			`otherwise write decimals without quotes, and bytes as {"base64":"…"}`, c.text, sayAvroJSON)
		return value.InPart(root, c.text, err)
	case !c.mayBeAvro(), c.point:
		return ownErr
	}
	return fmt.Errorf("%w; if this is Avro's own JSON, with a character for each byte, %s", ownErr, sayAvroJSON)
}

// hasBareBytes reports whether a type has bytes outside of all unions. Then one line of Avro's JSON may prove its dialect, and
// the next one have no tag, and be misread. So none is taken unless the user names the dialect.
func hasBareBytes(n *node, seen map[*node]bool) bool {
	if seen[n] || n.kind == kindUnion {
		return false
	}
	seen[n] = true
	for _, child := range n.children {
		if hasBareBytes(child, seen) {
			return true
		}
	}
	return n.hasBytes()
}

func (n *node) hasBytes() bool { return n.kind == kindBytes || n.kind == kindFixed }
