package schemas

import (
	"weak"

	"klogfs/internal/schema"
	"klogfs/internal/schema/registry"
)

// A candidate is a schema of the backup whose ID some data seems to have.
type candidate struct {
	schema.Meaning
	// decoder is weak, because the candidates of all partitions stay until the comparison.
	decoder weak.Pointer[schema.Decoder]
}

func (u *Uses) candidate(use Use) *candidate {
	if u.candidates[use] == nil {
		u.candidates[use] = &candidate{Meaning: u.backup.meaning(use.ID, schema.Owner{Topic: u.topic, Keys: use.Keys})}
	}
	return u.candidates[use]
}

// accepts reports whether some data was written with the schema. Any binary data can begin like an ID, and each number of
// eight bytes from 2²⁴ on does.
func (c *candidate) accepts(data []byte, p *schema.Payload) bool {
	const longSize = 8
	mayBeNumber := len(data) == longSize
	switch {
	case p.Header != nil:
		return true
	case c.Err != nil:
		return !mayBeNumber
	case mayBeNumber && c.Ownership.IsForeign():
		return false
	case !mayBeNumber && c.Ownership.IsOwn():
		return true
	}
	return c.fits(p)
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
