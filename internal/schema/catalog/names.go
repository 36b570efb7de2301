package catalog

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"

	"klogfs/internal/schema"
)

// A name stands for other subjects. It is an alias, or else the keys or values of a topic, which associations give subjects.
type name struct {
	alias        schema.Version
	topic, field string
}

// A naming says what a name stands for, from one change to the next.
type naming struct {
	// serial is the number of all earlier changes of names.
	serial   int
	bindings []binding
}

// A binding is one record's subject for a name.
type binding struct {
	// record tells the associations of a topic apart, as their keys do.
	record  string
	cluster string
	subject schema.Version
}

// nameRecord has the fields of a record with the type CONFIG or ASSOC. Key and value repeat most of them.
type nameRecord struct {
	Type              string `json:"keytype"`
	Subject           string `json:"subject"`
	Alias             string `json:"alias"`
	Tenant            string `json:"tenant"`
	ResourceName      string `json:"resourceName"`
	ResourceNamespace string `json:"resourceNamespace"`
	ResourceType      string `json:"resourceType"`
	AssociationType   string `json:"associationType"`
	Deleted           bool   `json:"deleted"`
}

// addName applies a record that sets or deletes an alias or an association. It ignores other records.
func (c *Catalog) addName(key, value []byte) error {
	if len(key)+len(value) > maxRecord || !bytes.Contains(key, []byte(`"CONFIG"`)) && !bytes.Contains(key, []byte(`"ASSOC"`)) {
		return nil
	}
	var k, v nameRecord
	err := json.Unmarshal(key, &k)
	if k.Type != "CONFIG" && k.Type != "ASSOC" {
		return nil
	}
	if err == nil && len(value) > 0 {
		err = json.Unmarshal(value, &v)
	}
	switch {
	case err != nil:
		return fmt.Errorf("invalid %s record: %w", k.Type, err)
	case k.Type == "CONFIG":
		subject := schema.NewVersion("", k.Subject, schema.Latest)
		return cmp.Or(c.setAlias(subject, v.Alias), c.set(setting{Config, subject}, value))
	case cmp.Or(k.ResourceType, "topic") != "topic":
		return nil
	}
	b := binding{record: string(appendStrings(nil, k.Tenant, k.ResourceNamespace, k.Subject)), cluster: k.ResourceNamespace}
	if len(value) > 0 && !v.Deleted {
		b.subject = schema.NewVersion("", cmp.Or(v.Subject, k.Subject), schema.Latest)
	}
	return c.bind(name{topic: k.ResourceName, field: k.AssociationType}, b)
}

// setAlias makes a subject stand for another one, which is relative to its context. "" removes the alias.
func (c *Catalog) setAlias(alias schema.Version, subject string) error {
	return c.bind(name{alias: alias}, binding{subject: schema.NewVersion(alias.Context, subject, schema.Latest)})
}

// bind replaces the binding of a record, or removes it if the new one has no subject.
func (c *Catalog) bind(n name, b binding) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	old := c.bindings(n, c.namings)
	bindings := slices.DeleteFunc(slices.Clone(old), func(other binding) bool { return other.record == b.record })
	if b.subject.Subject != "" {
		bindings = append(bindings, b)
	}
	if slices.Equal(old, bindings) || slices.Contains(old, b) {
		return nil
	}
	change := appendStrings(nil, n.alias.QualifiedSubject(), n.topic, n.field, b.record, b.subject.QualifiedSubject())
	if err := c.reserve(entrySize + len(change) + linkSize*len(bindings)); err != nil {
		return err
	}
	c.names[n] = append(c.names[n], naming{c.namings, bindings})
	c.namings++
	sum := sha256.Sum256(binary.BigEndian.AppendUint64(change, c.sum))
	c.sum = binary.BigEndian.Uint64(sum[:])
	return nil
}

// bindings returns those of a name after a number of changes. The caller must hold mu.
func (c *Catalog) bindings(n name, changes int) []binding {
	for _, change := range slices.Backward(c.names[n]) {
		if change.serial < changes {
			return change.bindings
		}
	}
	return nil
}

// associations returns those of the keys or values of a topic. The caller must hold mu.
func (s Snapshot) associations(o schema.Owner) schema.Associations {
	var all []schema.Association
	for _, b := range s.catalog.bindings(name{topic: o.Topic, field: o.Field()}, s.namings) {
		all = append(all, schema.Association{Cluster: b.cluster, Subject: b.subject})
	}
	return schema.AssociationsFor(s.cluster, all)
}

// alias returns the subject for which another one stands. As in a registry, that can't be an alias again. The caller must hold mu.
func (s Snapshot) alias(subject schema.Version) (_ schema.Version, ok bool) {
	bindings := s.catalog.bindings(name{alias: subject}, s.namings)
	if len(bindings) == 0 {
		return subject, false
	}
	return bindings[0].subject, true
}
