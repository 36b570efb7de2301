// Package serde reads what serializers other than Confluent's write: numbers, the windows of Kafka Streams, and Apicurio's
// IDs. Nothing in these bytes says what they are, so the user must say which topics have them.
package serde

import (
	"fmt"
	"path"
	"strings"
)

// Options say what the records of a topic have.
type Options struct {
	// Key and Value are empty for all but numbers. With a Window, Key is the type of the key inside of it.
	Key      Type     `json:"key,omitzero"`
	Value    Type     `json:"value,omitzero"`
	Window   Window   `json:"window,omitzero"`
	Apicurio Apicurio `json:"apicurio,omitzero"`
	// Debezium makes Debezium's dates, times and decimals look like those of Avro.
	Debezium bool `json:"debezium,omitzero"`
	// ConnectJSON shows the payload of keys and values that have Kafka Connect's schema around it.
	ConnectJSON bool `json:"connectJSON,omitzero"`
}

var settings = []struct {
	name string
	set  func(*Options)
}{
	{"debezium", func(o *Options) { o.Debezium = true }},
	{"int-keys", func(o *Options) { o.Key = Int }},
	{"long-keys", func(o *Options) { o.Key = Long }},
	{"double-keys", func(o *Options) { o.Key = Double }},
	{"int-values", func(o *Options) { o.Value = Int }},
	{"long-values", func(o *Options) { o.Value = Long }},
	{"double-values", func(o *Options) { o.Value = Double }},
	{"windowed-keys", func(o *Options) { o.Window = TimeWindow }},
	{"session-keys", func(o *Options) { o.Window = SessionWindow }},
	{"window-store-keys", func(o *Options) { o.Window = StoreWindow }},
	{"apicurio", func(o *Options) { o.Apicurio = GlobalIDs }},
	{"apicurio-content-ids", func(o *Options) { o.Apicurio = ContentIDs }},
	{string(ConnectJSON), func(o *Options) { o.ConnectJSON = true }},
}

// Names returns the words that a rule can have.
func Names() (names []string) {
	for _, s := range settings {
		names = append(names, s.name)
	}
	return names
}

// Rules give topics their options. A later rule overrides an earlier one.
type Rules []rule

type rule struct {
	topics string
	set    func(*Options)
}

// Add adds the rules of a text such as debezium, or counts-*=windowed-keys,long-values.
func (all *Rules) Add(text string) error {
	topics, names, ok := strings.Cut(text, "=")
	if topics = strings.TrimSpace(topics); !ok {
		topics, names = "*", text
	}
	if _, err := path.Match(topics, ""); err != nil || topics == "" || strings.Contains(topics, ",") {
		return fmt.Errorf("%q is neither a topic nor a pattern such as 'orders-*'", topics)
	}
	for name := range strings.SplitSeq(names, ",") {
		known := len(*all)
		for _, s := range settings {
			if strings.EqualFold(strings.TrimSpace(name), s.name) {
				*all = append(*all, rule{topics, s.set})
			}
		}
		if len(*all) == known {
			return fmt.Errorf("%q is not one of %s", name, strings.Join(Names(), ", "))
		}
	}
	return nil
}

// For returns the options of a topic.
func (all Rules) For(topic string) (o Options) {
	for _, r := range all {
		if ok, _ := path.Match(r.topics, topic); ok { // Add has checked the pattern
			r.set(&o)
		}
	}
	return o
}
