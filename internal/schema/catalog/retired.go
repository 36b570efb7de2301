package catalog

import (
	"bytes"
	"encoding/json"
	"fmt"
)

// A tombstone and compaction leave no trace of a version, but records with its ID may still exist. So klogfs first writes a
// record that retires the ID. Its type is NOOP, which other registries skip.

type retiredKey struct {
	Type  string `json:"keytype"`
	Magic int    `json:"magic"`
	ID    int32  `json:"retiredId"`
}

type retiredValue struct {
	// Sum is a checksum of the schema that may get the ID again, or "" for none.
	Sum string `json:"sum"`
}

// addRetired applies a record that retires an ID. It ignores other records.
func (c *Catalog) addRetired(key, value []byte) error {
	if len(value) == 0 || len(key)+len(value) > maxRecord || !bytes.Contains(key, []byte(`"retiredId":`)) {
		return nil
	}
	var k retiredKey
	var v retiredValue
	if json.Unmarshal(key, &k) != nil || json.Unmarshal(value, &v) != nil {
		return fmt.Errorf("invalid record with the key %.100q", key)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.reserve(linkSize + len(v.Sum)); err != nil {
		return err
	}
	c.retired[k.ID] = v.Sum
	c.highestID = max(c.highestID, k.ID)
	return nil
}

// Retired returns the checksum for an ID that a permanently deleted version has had.
func (c *Catalog) Retired(id int32) (sum string, ok bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	sum, ok = c.retired[id]
	return sum, ok
}

// HighestID returns the highest ID that a schema has had in any context, or 0.
func (c *Catalog) HighestID() int32 {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.highestID
}
