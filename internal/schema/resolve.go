package schema

import (
	"cmp"
	"fmt"
)

// Registered is a schema as a registry has it. Links say where its references are. K identifies a version of a subject.
type Registered[K comparable] struct {
	Type  Type // "" means Avro
	Text  string
	Links []Link[K]
	// Encrypted is as in Schema.
	Encrypted bool
}

// A Link is a reference whose schema must still be found.
type Link[K comparable] struct {
	Name string
	To   K
}

// Resolve returns the schema with all of its references. It calls find for each of them.
func (r Registered[K]) Resolve(find func(K) (Registered[K], error)) (*Schema, error) {
	s := &Schema{Type: cmp.Or(r.Type, Avro), Text: r.Text, Encrypted: r.Encrypted}
	size, seen := len(r.Text), map[string]bool{} // by name, because a name can have only one meaning in a schema
	var add func([]Link[K]) error
	add = func(links []Link[K]) error {
		for _, link := range links {
			if seen[link.Name] {
				continue
			}
			if seen[link.Name] = true; len(seen) > MaxReferences {
				return fmt.Errorf("it has more than %d references", MaxReferences)
			}
			found, err := find(link.To)
			if err != nil {
				return fmt.Errorf("reference %.100q: %w", link.Name, err)
			}
			if size += len(link.Name) + len(found.Text); size > MaxSize {
				return nil
			}
			if err := add(found.Links); err != nil || size > MaxSize {
				return err
			}
			s.References = append(s.References, Reference{link.Name, found.Text})
		}
		return nil
	}
	if err := add(r.Links); err != nil {
		return nil, err
	}
	if size > MaxSize {
		return nil, fmt.Errorf("it has more than %d bytes with its references", MaxSize)
	}
	return s, nil
}
