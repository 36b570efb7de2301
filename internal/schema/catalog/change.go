package catalog

import (
	"bytes"
	"encoding/json"
	"maps"

	"klogfs/internal/schema"
)

// A Change is a record for the topic, as Confluent's registry writes it. A tombstone has no value.
type Change struct{ Key, Value []byte }

// writtenKey has the fields in Confluent's order, because compaction compares the bytes of keys.
type writtenKey struct {
	Type    string  `json:"keytype"`
	Subject *string `json:"subject"`
	Version int     `json:"version,omitzero"`
	Magic   int     `json:"magic"`
}

type writtenSchema struct {
	Subject    string      `json:"subject"`
	Version    int         `json:"version"`
	ID         int32       `json:"id"`
	GUID       string      `json:"guid,omitzero"`
	Type       schema.Type `json:"schemaType,omitzero"`
	References []Reference `json:"references,omitempty"`
	Contract
	Text    string `json:"schema"`
	Deleted bool   `json:"deleted"`
}

// encode returns JSON without the escapes for HTML, which Confluent's keys don't have.
func encode(value any) []byte {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	_ = e.Encode(value) // all raw messages come from valid JSON
	return bytes.TrimSpace(b.Bytes())
}

func (r Registration) key() []byte {
	return encode(writtenKey{Type: "SCHEMA", Subject: new(r.Version.QualifiedSubject()), Version: r.Version.Number, Magic: 1})
}

// DerivedGUID returns the GUID that follows from the schema and its contract.
func (r Registration) DerivedGUID() schema.ID {
	return (&record{Text: r.Text, References: r.References, guidFields: guidFields{Contract: r.Contract}}).findGUID()
}

// Put returns the record that adds a version, or that marks it as deleted.
func Put(r Registration) Change {
	value := writtenSchema{
		Subject: r.Version.QualifiedSubject(), Version: r.Version.Number, ID: r.ID,
		References: r.References, Contract: r.Contract, Text: r.Text, Deleted: r.Deleted,
	}
	if r.Type != schema.Avro {
		value.Type = r.Type
	}
	if r.GUID != (schema.ID{}) && r.GUID != r.DerivedGUID() {
		value.GUID = r.GUID.String()
	}
	return Change{r.key(), encode(value)}
}

// Remove returns the records that delete a version permanently.
func Remove(r Registration, sum string) []Change { return []Change{Retire(r.ID, sum), {Key: r.key()}} }

// Retire returns the record that keeps an ID for the schema with a checksum. New schemas get higher IDs.
func Retire(id int32, sum string) Change {
	return Change{encode(retiredKey{Type: "NOOP", ID: id}), encode(retiredValue{sum})}
}

// DeleteUpTo returns the record that marks a version and all earlier ones of its subject as deleted.
func DeleteUpTo(v schema.Version) Change {
	subject := v.QualifiedSubject()
	key := writtenKey{Type: "DELETE_SUBJECT", Subject: &subject}
	return Change{encode(key), encode(map[string]any{"subject": subject, "version": v.Number})}
}

// Set returns the record that replaces a setting of a subject, or of the registry. Without fields, it deletes the setting.
func Set(kind Kind, subject schema.Version, fields map[string]json.RawMessage) Change {
	key := writtenKey{Type: string(kind)}
	value := map[string]json.RawMessage{}
	if name := subject.QualifiedSubject(); name != "" {
		key.Subject = &name
		value["subject"] = encode(name)
	}
	if len(fields) == 0 {
		return Change{Key: encode(key)}
	}
	maps.Copy(value, fields)
	return Change{encode(key), encode(value)}
}

// CheckRoom returns an error if Add might skip one of some records.
func (c *Catalog) CheckRoom(changes []Change) error {
	trial := New()
	for _, change := range changes {
		if err := trial.Add(change.Key, change.Value); err != nil {
			return err
		}
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	if maxMemory-trial.free > c.free {
		return ErrFull
	}
	return nil
}
