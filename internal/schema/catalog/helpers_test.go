package catalog

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"klogfs/internal/schema"
)

// A change is a record of the topic.
type change struct{ key, value string }

func key(subject string, version int) string {
	return fmt.Sprintf(`{"keytype":"SCHEMA","subject":%q,"version":%d,"magic":1}`, subject, version)
}

// register returns the record for a schema. Each reference is named after its subject, and written SUBJECT@VERSION.
func register(subject string, version, id int, text string, references ...string) change {
	var list []string
	for _, r := range references {
		subject, version, _ := strings.Cut(r, "@")
		list = append(list, fmt.Sprintf(`{"name":%q,"subject":%[1]q,"version":%s}`, subject, version))
	}
	quoted, _ := json.Marshal(text)
	return change{key(subject, version), fmt.Sprintf(`{"subject":%q,"version":%d,"id":%d,"references":[%s],"schema":%s,"deleted":false}`,
		subject, version, id, strings.Join(list, ","), quoted)}
}

func (c change) softDeleted() change {
	return change{c.key, strings.Replace(c.value, `"deleted":false`, `"deleted":true`, 1)}
}

func (c change) hardDeleted() change { return change{c.key, ""} }

// byRedpanda returns the record as Redpanda writes it for an offset.
func (c change) byRedpanda(offset int) change {
	return change{strings.TrimSuffix(c.key, "}") + fmt.Sprintf(`,"seq":%d,"node":0}`, offset), c.value}
}

// mustAdd adds records, and then overwrites their bytes.
func mustAdd(tb testing.TB, c *Catalog, changes ...change) Snapshot {
	tb.Helper()
	for _, ch := range changes {
		key, value := []byte(ch.key), []byte(ch.value)
		if err := c.Add(key, value); err != nil {
			tb.Fatal(err)
		}
		clear(key)
		clear(value)
	}
	return c.Snapshot()
}

// describe returns the error of Find, or the texts of the schema and its references.
func describe(s Snapshot, id schema.ID, topic string) string {
	found, err := s.Find(id, topic)
	if err != nil {
		return err.Error()
	}
	texts := []string{found.Text}
	for _, r := range found.References {
		texts = append(texts, r.Text)
	}
	return strings.Join(texts, " ")
}
