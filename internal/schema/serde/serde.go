// Package serde reads what serializers other than Confluent's write: numbers, the windows of Kafka Streams, Apicurio's IDs,
// AWS Glue's header, and plain Avro or Protobuf. Nothing in these bytes says what they are, so the user must say which topics have them.
package serde

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
)

// Options say what the records of a topic have.
type Options struct {
	// Key and Value are empty for all but numbers. With a Window, Key is the type of the key inside of it.
	Key      Type     `json:"key,omitzero"`
	Value    Type     `json:"value,omitzero"`
	Window   Window   `json:"window,omitzero"`
	Apicurio Apicurio `json:"apicurio,omitzero"`
	// KeyFile and ValueFile are empty, or name the schema of data without a registry's header, as FILE or FILE:TYPE.
	KeyFile   string `json:"keyFile,omitzero"`
	ValueFile string `json:"valueFile,omitzero"`
	// Glue is empty, or says that the data for these files has Glue's header. With GlueJSON, values need no file.
	Glue Type `json:"glue,omitzero"`
	// Debezium makes Debezium's dates, times and decimals look like those of Avro.
	Debezium bool `json:"debezium,omitzero"`
	// ConnectJSON shows the payload of keys and values that have Kafka Connect's schema around it.
	ConnectJSON bool `json:"connectJSON,omitzero"`
}

func (o *Options) setKey(number Type, file string)   { o.Key, o.KeyFile = number, file }
func (o *Options) setValue(number Type, file string) { o.Value, o.ValueFile = number, file }

var settings = []struct {
	name string
	set  func(*Options)
}{
	{"debezium", func(o *Options) { o.Debezium = true }},
	{"int-keys", func(o *Options) { o.setKey(Int, "") }},
	{"long-keys", func(o *Options) { o.setKey(Long, "") }},
	{"double-keys", func(o *Options) { o.setKey(Double, "") }},
	{"int-values", func(o *Options) { o.setValue(Int, "") }},
	{"long-values", func(o *Options) { o.setValue(Long, "") }},
	{"double-values", func(o *Options) { o.setValue(Double, "") }},
	{"windowed-keys", func(o *Options) { o.Window = TimeWindow }},
	{"session-keys", func(o *Options) { o.Window = SessionWindow }},
	{"window-store-keys", func(o *Options) { o.Window = StoreWindow }},
	{"apicurio", func(o *Options) { o.Apicurio = GlobalIDs }},
	{"apicurio-content-ids", func(o *Options) { o.Apicurio = ContentIDs }},
	{string(Glue), func(o *Options) { o.Glue = Glue }},
	{string(GlueJSON), func(o *Options) { o.Glue = GlueJSON }},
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
	file   string
}

// Add adds the rules of a text such as debezium, counts-*=windowed-keys,long-values, or orders=key:id.avsc,shop.proto:shop.Order.
func (all *Rules) Add(text string) error {
	topics, names, ok := strings.Cut(text, "=")
	if topics = strings.TrimSpace(topics); !ok {
		topics, names = "*", text
	}
	if _, err := path.Match(topics, ""); err != nil || topics == "" || strings.Contains(topics, ",") {
		return fmt.Errorf("%q is neither a topic nor a pattern such as 'orders-*'", topics)
	}
	var given Options
	for name := range strings.SplitSeq(names, ",") {
		r, err := parseRule(strings.TrimSpace(name))
		if err != nil {
			return err
		}
		var own Options
		r.set(&own)
		if own.ValueFile != "" && given.ValueFile != "" || own.KeyFile != "" && given.KeyFile != "" {
			return fmt.Errorf("%q has two files for keys or for values; write key: before only the one for keys", text)
		}
		r.set(&given)
		r.topics = topics
		*all = append(*all, r)
	}
	return nil
}

func parseRule(name string) (rule, error) {
	for _, s := range settings {
		if strings.EqualFold(name, s.name) {
			return rule{set: s.set}, nil
		}
	}
	if !strings.ContainsAny(name, "./:") {
		return rule{}, fmt.Errorf("%q is not one of %s, nor a file such as order.avsc", name, strings.Join(Names(), ", "))
	}
	set := (*Options).setValue
	side, file, _ := strings.Cut(name, ":")
	switch strings.ToLower(side) {
	case "key", "keys":
		set = (*Options).setKey
	case "value", "values":
	default:
		file = name
	}
	if file == "" {
		return rule{}, fmt.Errorf("%q lacks its file, as in %[1]sorder.avsc", name)
	}
	return rule{set: func(o *Options) { set(o, "", file) }, file: file}, nil
}

// Files returns each value that KeyFile or ValueFile can have.
func (all Rules) Files() (files []string) {
	for _, r := range all {
		if r.file != "" && !slices.Contains(files, r.file) {
			files = append(files, r.file)
		}
	}
	return files
}

// Check returns an error if the rules can't have an effect.
func (all Rules) Check() error {
	isGlue := func(r rule) bool {
		var o Options
		r.set(&o)
		return o.Glue == Glue
	}
	if slices.ContainsFunc(all, isGlue) && len(all.Files()) == 0 {
		return errors.New("glue needs the schema's file, as in orders=glue,order.avsc; for Glue's JSON format, give glue-json")
	}
	return nil
}

// HasFilesOnlyForOthers reports whether there are files, but only for topics that the caller doesn't read.
func (all Rules) HasFilesOnlyForOthers(reads func(topic string) bool) bool {
	mayApply := func(r rule) bool { return r.file != "" && (reads(r.topics) || strings.ContainsAny(r.topics, `*?[\`)) }
	return len(all.Files()) > 0 && !slices.ContainsFunc(all, mayApply)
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
