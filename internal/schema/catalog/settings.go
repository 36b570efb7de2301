package catalog

import (
	"bytes"
	"encoding/json"
	"fmt"

	"klogfs/internal/schema"
)

// Kind is the type of a record with a setting.
type Kind string

// The kinds of settings.
const (
	Config Kind = "CONFIG"
	Mode   Kind = "MODE"
)

type setting struct {
	kind    Kind
	subject schema.Version
}

// Setting returns the configuration or the mode of a subject as JSON, or nil. Without a subject's name, it is that of the context.
func (c *Catalog) Setting(kind Kind, subject schema.Version) json.RawMessage {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.settings[setting{kind, latestOf(subject)}]
}

// set replaces a setting, or removes it if the value is empty.
func (c *Catalog) set(s setting, value []byte) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	size := func(value []byte) int {
		if len(value) == 0 {
			return 0
		}
		return linkSize + len(s.subject.Context) + len(s.subject.Subject) + len(value)
	}
	if err := c.reserve(size(value) - size(c.settings[s])); err != nil {
		return err
	}
	if len(value) == 0 {
		delete(c.settings, s)
	} else {
		c.settings[s] = bytes.Clone(value)
	}
	return nil
}

// addMode applies a record that sets or deletes a mode. It ignores other records.
func (c *Catalog) addMode(key, value []byte) error {
	if len(key)+len(value) > maxRecord || !bytes.Contains(key, []byte(`"MODE"`)) {
		return nil
	}
	var k recordKey
	err := json.Unmarshal(key, &k)
	if k.Type != string(Mode) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("invalid MODE record: %w", err)
	}
	return c.set(setting{Mode, latestOf(k.version())}, value)
}
