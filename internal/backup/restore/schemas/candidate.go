package schemas

import (
	"weak"

	"klogfs/internal/schema"
	"klogfs/internal/schema/registry"
)

// longSize is the size of a common kind of number. From 2²⁴ on, each one begins like an ID.
const longSize = 8

// A candidate is a schema whose ID some data seems to have.
type candidate struct {
	schema.Meaning
	// decoder is weak, because the candidates of all partitions stay until the comparison.
	decoder weak.Pointer[schema.Decoder]
}

// candidate returns the backup's schema for an ID, or else the target's, with which consumers would read the data, or nil.
func (u *Uses) candidate(use Use) *candidate {
	if c := u.candidates[use]; c != nil {
		return c
	}
	for _, t := range [2]*Topic{u.backup, u.target} {
		if t != nil && t.ids[use.ID] != nil {
			u.candidates[use] = &candidate{Meaning: t.meaning(use.ID, schema.Owner{Topic: u.topic, Keys: use.Keys})}
			return u.candidates[use]
		}
	}
	return nil
}

// evidence says whether some data was written with a schema.
type evidence int

const (
	none evidence = iota
	// doubtful data fits the schema, but may also be a number.
	doubtful
	certain
)

// judge returns the evidence of some data. Any binary data can begin like an ID.
func (c *candidate) judge(data []byte, p *schema.Payload) evidence {
	mayBeNumber := len(data) == longSize
	switch {
	case p.Header != nil, !mayBeNumber && (c.Err != nil || c.Ownership.IsOwn()):
		return certain
	case c.Err != nil || !c.fits(p):
		return none
	case mayBeNumber && c.Ownership.IsForeign():
		return doubtful
	}
	return certain
}

// fits reports whether a payload can be decoded, or nobody can tell.
func (c *candidate) fits(p *schema.Payload) bool {
	decoder := c.decoder.Value()
	if decoder == nil {
		compiled, err := registry.Compile(c.Schema)
		if err != nil {
			return true
		}
		decoder = &compiled
		c.decoder = weak.Make(decoder)
	}
	var w schema.Writer
	w.Reset(nil, len(p.Data))
	return len(p.Data) > schema.MaxPayload || (*decoder).Decode(&w, *p) == nil
}
