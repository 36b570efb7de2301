package registry

import (
	"errors"
	"fmt"

	"klogfs/internal/schema"
	"klogfs/internal/schema/serde"
	"klogfs/logstore/format"
)

// A writer would need the UUID of the schema's version, which only AWS has.
var errGlue = fmt.Errorf(`%w: klogfs reads AWS Glue's records, but can't encode them; to copy one, keep its "key" and "value"`, format.ErrNoSchema)

// glueJSON stands in for a file, since the payloads of Glue's JSON format need none.
func glueJSON() *answer {
	return &answer{name: string(serde.GlueJSON), schema: &schema.Schema{Type: schema.JSON}, sum: string(serde.GlueJSON)}
}

// decodeGlue is like decode, for data with Glue's header.
func (d *decoders) decodeGlue(dst []byte, a *answer, p *payload) ([]byte, error) {
	data, about := p.Data, p.about
	if !serde.IsLikeGlue(data) {
		return dst, a.misfit(errors.New("it lacks the header of AWS Glue"))
	}
	text, err := d.decodeGluePayload(dst, a, p)
	if err != nil {
		return dst, fmt.Errorf("%w; Glue's schema version is %s", err, serde.GlueVersion(data))
	}
	if about != nil { // with the file's name, the line would be encoded without the header
		*about = append(*about, `"type":"`+serde.Glue+`",`...)
	}
	return text, nil
}

func (d *decoders) decodeGluePayload(dst []byte, a *answer, p *payload) ([]byte, error) {
	data, err := serde.GluePayload(p.Data, largePayload)
	if errors.Is(err, serde.ErrTooLarge) {
		d.inflating <- struct{}{}
		defer func() { <-d.inflating }()
		data, err = serde.GluePayload(p.Data, schema.MaxPayload)
	}
	if errors.Is(err, serde.ErrTooLarge) {
		err = fmt.Errorf("it has more than %d MiB after decompression", schema.MaxPayload>>20)
	}
	if numbered, ok := d.of(a, &a.decoder).result.(interface{ CutGlueIndex([]byte) ([]byte, error) }); ok && err == nil {
		data, err = numbered.CutGlueIndex(data)
	}
	if err != nil {
		return dst, a.misfit(err)
	}
	inner := payload{Payload: schema.Payload{Data: data}, debezium: p.debezium, marks: p.marks}
	dst, err = d.decode(dst, a, &inner)
	p.doubt = inner.doubt
	return dst, err
}
