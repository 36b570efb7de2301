package registry

import (
	"errors"
	"fmt"
	"slices"

	"klogfs/batch"
	"klogfs/internal/schema/serde"
	"klogfs/internal/schema/value"
	"klogfs/logstore/format"
)

// This file stores decoded.value as plain JSON, where nothing speaks for a schema.

// CheckTopicWith lets the encoder store plain JSON. The function returns an error unless the topic's newest values are known to
// lack a registry's header. A missing subject proves too little, because klogfs may not know the topic's registry.
func (e *Encoder) CheckTopicWith(check func() error) { e.checkTopic = check }

// mayBePlainJSON reports whether neither the line nor the user says anything about the schema of a value.
func (e *Encoder) mayBePlainJSON(r *format.ProducerRecord, v *value.Value, c Choice) bool {
	c = e.complete(c, valueSide)
	namesSchema := c.hasSchema() || c.file != "" || c.Message != "" || len(c.Branches) > 0 || c.AvroJSON
	namesType := c.simple != "" || c.window != ""
	hasSerializer := e.fileOf(valueSide) != nil || e.serde.Apicurio != "" || e.serde.ConnectJSON || e.serde.Debezium
	return v.Kind != value.Null && e.checkTopic != nil && !namesSchema && !namesType && !hasSerializer && !hasValueID(r)
}

func hasValueID(r *format.ProducerRecord) bool {
	return slices.ContainsFunc(r.Headers, func(h batch.RecordHeader) bool {
		return string(h.Key) == valueSide.header || serde.HasApicurioID(h.Key, valueSide.name)
	})
}

// encodeOrCopy encodes a value with the topic's subject. If the topic has no subject, the value stays plain JSON.
func (e *Encoder) encodeOrCopy(buf []byte, r *format.ProducerRecord, v *value.Value) (_, data []byte, err error) {
	if !e.takesJSON.Load() {
		buf, data, err = e.encode(buf, r, valueSide, v, Choice{})
		if !errors.As(err, new(noSubjectError)) {
			return buf, data, err
		}
		_, refusal := e.await(func() (*answer, error) { return nil, e.checkTopic() })
		if refusal != nil {
			return buf, nil, fmt.Errorf(`%w; it isn't stored as plain JSON, because %w; to insist, set decoded.valueSchema to {"type":"json"}`, err, refusal)
		}
		e.takesJSON.Store(true)
	}
	return e.encode(buf, r, valueSide, v, Choice{simple: serde.JSON})
}
