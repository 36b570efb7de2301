package catalog

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"

	"klogfs/internal/schema"
)

// maxRecord is the size in bytes of the largest key or value that is parsed. JSON needs more bytes than the schema in it.
const maxRecord = 2 * schema.MaxSize

// recordKey is the key of a record. Its magic number, 0 or 1, makes no difference.
type recordKey struct {
	Type    string `json:"keytype"`
	Subject string `json:"subject"`
	Version int32  `json:"version"`
	// Sequence is the offset at which Redpanda expected the record. Other registries don't write it.
	Sequence *int64 `json:"seq"`
}

func (k recordKey) version() schema.Version { return schema.NewVersion("", k.Subject, int(k.Version)) }

// parseKey returns true if data is the key of a schema.
func parseKey(data []byte) (k recordKey, ok bool, err error) {
	if len(data) > maxRecord || !bytes.Contains(data, []byte(`"SCHEMA"`)) {
		return k, false, nil
	}
	err = json.Unmarshal(data, &k)
	switch _, isSyntax := errors.AsType[*json.SyntaxError](err); {
	case k.Type != "SCHEMA" && !isSyntax:
		return k, false, nil
	case err != nil:
		return k, false, fmt.Errorf("invalid key: %w", err)
	case k.Version < 1:
		return k, false, fmt.Errorf("invalid key: subject %.100q has the version %d", k.Subject, k.Version)
	}
	return k, true, nil
}

// A record registers a schema as a version of a subject. The exported fields are those of its value.
type record struct {
	ID         int32       `json:"id"`
	Type       schema.Type `json:"schemaType"`
	Text       string      `json:"schema"`
	References []Reference `json:"references"`
	Deleted    bool        `json:"deleted"`
	guidFields

	version  schema.Version
	sequence *int64
	guid     schema.ID // zero if it is unknown
	digest   digest
}

// A Reference names a version of a subject, in the context of the schema that has the reference.
type Reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int32  `json:"version"`
}

func parseRecord(k recordKey, value []byte) (*record, error) {
	if len(value) > maxRecord {
		return nil, fmt.Errorf("the value has more than %d bytes", maxRecord)
	}
	r := &record{version: k.version(), sequence: k.Sequence}
	switch err := json.Unmarshal(value, r); {
	case err != nil:
		return nil, fmt.Errorf("invalid value: %w", err)
	case r.ID < 1:
		return nil, errors.New(`the value has no positive "id"`)
	case r.Text == "":
		return nil, errors.New(`the value has no "schema"`)
	}
	if r.Type = cmp.Or(r.Type, schema.Avro); r.Type == "JSONSCHEMA" {
		r.Type = schema.JSON
	}
	r.guid, r.digest = r.findGUID(), r.computeDigest()
	return r, nil
}

// A digest identifies the type, the text and the references of a schema.
type digest [sha256.Size]byte

func (r *record) computeDigest() digest {
	b := appendStrings(make([]byte, 0, len(r.Text)+32), string(r.Type), r.Text)
	for _, ref := range r.References {
		b = binary.AppendVarint(appendStrings(b, ref.Name, ref.Subject), int64(ref.Version))
	}
	return sha256.Sum256(b)
}

// appendStrings appends each string after its length, so that different lists give different bytes.
func appendStrings(b []byte, list ...string) []byte {
	for _, s := range list {
		b = append(binary.AppendUvarint(b, uint64(len(s))), s...)
	}
	return b
}
