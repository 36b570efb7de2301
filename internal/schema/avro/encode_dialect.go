package avro

import (
	"bytes"
	"fmt"
	"slices"

	"klogfs/internal/base/lazy"
	"klogfs/internal/schema/value"
)

// There are two dialects of JSON. klogfs writes bytes in base64, and decimals as digits. Avro's own JSON has a character for
// each byte of both, so "12" is the decimal 12 in one, and 0x3132 in the other. A value is in klogfs's dialect, unless the user
// says otherwise. This file refuses one that looks like Avro's JSON: that tags each union that isn't null, and klogfs prints no tags.

const sayAvroJSON = `use klogfs produce --format decoded --avro-json, or "encoding":"avro-json" in decoded.valueSchema of write.jsonl`

// clues are what a value shows of its dialect. Trials add none.
type clues struct {
	// binaries has the values of the types bytes and fixed, except empty strings.
	binaries      []place
	tag, bytesTag bool
	// These are for a union with one branch besides null, which klogfs finds without a tag.
	needlessTag, needlessBytesTag bool
	// notAvro is set by anything else that Avro's JSON can't have.
	notAvro bool
}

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

// check returns an error if a value that is valid in klogfs's dialect may be meant in the other one.
func (c *clues) check(root *value.Value) error {
	if len(c.binaries) == 0 || c.notAvro && !c.needlessBytesTag { // that tag remains if the user edits other fields of Avro's JSON
		return nil
	}
	zero := slices.IndexFunc(c.binaries, place.hasLeadingZero)
	if zero >= 0 && c.needlessBytesTag {
		return twoMeanings(root, c.binaries[zero].v)
	}
	hasAvroTag := c.needlessTag || c.bytesTag || c.tag && !slices.ContainsFunc(c.binaries, place.hasPoint)
	if zero < 0 && !hasAvroTag || slices.ContainsFunc(c.binaries, place.isOnlyOwn) {
		return nil
	}
	return twoMeanings(root, c.binaries[max(zero, 0)].v)
}

func twoMeanings(root, text *value.Value) error {
	err := fmt.Errorf(`%s has two meanings, because Avro's own JSON has a character for each byte; for that JSON, %s; `+
		`otherwise write decimals without quotes, and bytes as {"base64":"…"}`, text, sayAvroJSON)
	return value.InPart(root, text, err)
}

// advise completes the error for bytes that klogfs's dialect can't have.
func (c *clues) advise(p place, err error) error {
	if p.isOnlyOwn() || p.hasPoint() && !c.tag {
		return err
	}
	return fmt.Errorf("%w; if this is Avro's own JSON, with a character for each byte, %s", err, sayAvroJSON)
}

// isOnlyOwn reports whether Avro's JSON can't have these bytes. As characters, a duration such as "P1Y2M3DT4H5S" would be
// millions of years.
func (p place) isOnlyOwn() bool {
	if p.v.Kind != value.String || p.n.logical.form == formDuration && durationPattern().Match(p.v.Text) {
		return true
	}
	_, err := appendCharacters(nil, p.n, p.v)
	return err != nil
}

// hasLeadingZero is for decimals such as "09", which people rarely write.
func (p place) hasLeadingZero() bool {
	text := p.v.Text
	return p.n.isDecimal() && len(text) > 1 && text[0] == '0' && len(bytes.Trim(text, "0123456789")) == 0
}

// hasPoint is for decimals such as "12.50", which bytes rarely spell.
func (p place) hasPoint() bool { return p.n.isDecimal() && pointPattern().Match(p.v.Text) }

// pointPattern matches a number with a point or a comma, and with at least two digits.
var pointPattern = lazy.Regexp(`^[-+]?(?:\d+[.,]\d+|\d{2,}[.,]|[.,]\d{2,})(?:[eE][-+]?\d+)?$`)
