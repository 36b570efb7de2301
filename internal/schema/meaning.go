package schema

import "errors"

// A Meaning is what an ID means for an Owner: a schema, or the reason why it has none.
type Meaning struct {
	Schema *Schema
	Err    error
	// Ownership is that of the closest subject that has the schema.
	Ownership Ownership
}

// For returns the schema for the keys of the topic, or else for its values.
func (s *Schema) For(keys bool) (*Schema, error) {
	if keys {
		s = s.ForKeys()
	}
	switch s.Unusable {
	case "":
		return s, nil
	case ErrNotFound.Error():
		return nil, ErrNotFound
	}
	return nil, errors.New(s.Unusable)
}

// Pair joins what an ID means for the values and for the keys of a topic. It fails only if it means nothing for both.
func Pair(values, keys Meaning) (*Schema, error) {
	if values.Err != nil && keys.Err != nil {
		return nil, values.Err
	}
	pair := values.half()
	if forKeys := keys.half(); !forKeys.Equal(pair) {
		pair.Key = forKeys
		pair.Owners.Keys = forKeys.Owners.Keys
	}
	return pair, nil
}

// Owners tells whether a subject of the topic's values, or of its keys, is known to have a schema.
type Owners struct {
	Values bool `json:"ofValues,omitempty"`
	Keys   bool `json:"ofKeys,omitempty"`
	// IsCertain is set if the subject is TOPIC-key or TOPIC-value, or is associated with the topic. Other names can be another topic's.
	IsCertain bool `json:"-"`
}

// OwnedPair is like Pair, for meanings whose Ownership is known.
func OwnedPair(values, keys Meaning) (*Schema, error) {
	pair, err := Pair(values, keys)
	if err != nil {
		return nil, err
	}
	pair.Owners = Owners{Values: values.isOwn(), Keys: keys.isOwn(), IsCertain: values.isCertain() || keys.isCertain()}
	pair.ForKeys().Owners = pair.Owners
	return pair, nil
}

func (m Meaning) isOwn() bool { return m.Err == nil && m.Ownership.IsOwn() }

func (m Meaning) half() *Schema {
	if m.Err != nil {
		return &Schema{Unusable: m.Err.Error()}
	}
	half := *m.Schema
	half.Key = nil
	return &half
}

func (m Meaning) isCertain() bool { return m.Err == nil && m.Ownership <= OwnField }
