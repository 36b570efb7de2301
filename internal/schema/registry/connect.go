package registry

import (
	"errors"
	"fmt"

	"klogfs/internal/schema"
	"klogfs/internal/schema/serde"
	"klogfs/logstore/format"
)

// klogfs reads Kafka Connect's envelopes, but doesn't write them: their schema is in no registry, and a key must have the
// converter's very bytes to reach its partition. This file makes sure that a payload isn't stored in place of one.

const writeEnvelopes = `klogfs reads connect-json, but can't put a schema around a payload; ` +
	`write whole envelopes as "key" and "value" of jsonl, as records.jsonl has them`

var errConnectJSON = fmt.Errorf("%w: %s", format.ErrNoSchema, writeEnvelopes)

// decodeConnect appends the payload of an envelope. For other data, and if it fails, it returns dst without changes.
func (d *decoders) decodeConnect(dst []byte, f *field) ([]byte, error) {
	if len(f.data) > largePayload {
		d.large <- struct{}{}
		defer func() { <-d.large }()
	}
	w := schema.Writer{Marks: f.marks, ForRow: f.forRow}
	w.Reset(dst, len(f.data))
	err := d.connect.Decode(&w, f.data)
	if err != nil {
		f.marks.DropFrom(len(dst))
		return dst, fmt.Errorf("can't be decoded as connect-json: %w", err)
	}
	return w.B, nil
}

// appendConnect appends the payload of a field, if it is an envelope and the topic has that option.
func (e *edition) appendConnect(dst []byte, f *field) ([]byte, error) {
	if !e.serde.ConnectJSON {
		return dst, nil
	}
	text, err := e.r.decoders.decodeConnect(dst, f)
	if len(text) > len(dst) {
		f.describe("type", string(serde.ConnectJSON))
	}
	return text, err
}

// checkPlainKey returns an error if a key that would be stored as text may be the payload of an envelope. A tombstone would
// then miss its key. A topic that has a subject for its values isn't written by the JsonConverter.
func (e *Encoder) checkPlainKey(key []byte) error {
	if !e.serde.ConnectJSON {
		return nil
	}
	payload, _ := e.r.decoders.decodeConnect(nil, &field{data: key}) // a broken envelope is refused too
	if len(payload) > 0 {
		return nil
	}
	c := e.complete(Choice{}, valueSide)
	a, _ := e.find(valueSide, &c, false)
	if a == nil {
		return errConnectJSON
	}
	return nil
}

// withConnectAdvice adds advice to the error for a missing subject, if the topic may have envelopes.
func (e *Encoder) withConnectAdvice(err error, c *Choice) error {
	if !e.serde.ConnectJSON || c.hasSchema() || errors.Is(err, format.ErrUnavailable) {
		return err
	}
	return fmt.Errorf("%w (for another format: %w)", errConnectJSON, err)
}

// connectDisagrees is like disagrees, for a side that is an envelope.
func (e *Encoder) connectDisagrees(s *side, data, decoded []byte) bool {
	payload, _ := e.r.decoders.decodeConnect(nil, &field{data: data}) // a record that can't be decoded is copied all the same
	return textDisagrees(s, payload, decoded)
}
