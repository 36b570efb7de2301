package registry

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"klogfs/internal/schema"
	"klogfs/internal/schema/catalog"
)

// fields are those of a JSON object.
type fields map[string]json.RawMessage

// text returns a field if it is a string, or else "".
func (f fields) text(name string) (value string) {
	_ = json.Unmarshal(f[name], &value) // it stays empty
	return value
}

// setting returns the first configuration or mode that one of some subjects has. It is empty if none has one.
func (r *request) setting(kind catalog.Kind, subjects ...schema.Version) (fields, error) {
	found := fields{}
	for _, subject := range subjects {
		if stored := r.Setting(kind, subject); stored != nil && string(bytes.TrimSpace(stored)) != "null" {
			err := json.Unmarshal(stored, &found)
			delete(found, "subject") // only the record has it
			return found, err
		}
	}
	return found, nil
}

// configFor returns the configuration that applies to a subject. It always has a level.
func (r *request) configFor(subject schema.Version) (fields, error) {
	config := fields{levelField: json.RawMessage(`"BACKWARD"`)} // the default of a registry, which the topic lacks
	for _, scope := range []schema.Version{{}, {Context: subject.Context}, subject} {
		narrower, err := r.setting(catalog.Config, scope)
		if err != nil {
			return nil, err
		}
		maps.DeleteFunc(narrower, func(_ string, value json.RawMessage) bool { return string(value) == "null" })
		maps.Copy(config, narrower)
	}
	return config, nil
}

// config returns the configuration of a subject, a context, or the registry.
func (r *request) config() (any, error) {
	subject := r.qualify(r.PathValue("subject"))
	if subject.Subject == "" || r.flag("defaultToGlobal") {
		return r.configFor(subject)
	}
	if r.Setting(catalog.Config, subject) == nil {
		return nil, refuse(codeNoConfig, "Subject '%.200s' does not have subject-level compatibility configured", subject.QualifiedSubject())
	}
	return r.setting(catalog.Config, subject)
}

func (r *request) mode() (any, error) { return map[string]string{"mode": "READONLY"}, nil }

func (r *request) contexts() (any, error) {
	names := []string{"."}
	for _, subject := range r.Subjects(true) {
		names = append(names, "."+subject.Context)
	}
	slices.Sort(names)
	return page(r, slices.Compact(names)), nil
}

// associations returns the subjects that are associated with a topic. Deserializers ask before they take TOPIC-value.
func (r *request) associations() (any, error) {
	type association struct {
		Subject   string `json:"subject"`
		Name      string `json:"resourceName"`
		Namespace string `json:"resourceNamespace"`
		Type      string `json:"resourceType"`
		Field     string `json:"associationType"`
	}
	const topicType = "topic"
	var all []association
	if kind := r.query.Get("resourceType"); kind != "" && !strings.EqualFold(kind, topicType) {
		return page(r, all), nil
	}
	cluster := r.PathValue("namespace")
	fields := r.query["associationType"]
	for _, keys := range []bool{true, false} {
		o := schema.Owner{Topic: r.PathValue("name"), Keys: keys}
		if len(fields) > 0 && !slices.Contains(fields, o.Field()) {
			continue
		}
		for _, a := range r.Associations(o) {
			if cluster == schema.AnyCluster || a.Cluster == schema.AnyCluster || a.Cluster == cluster {
				all = append(all, association{a.Subject.QualifiedSubject(), o.Topic, a.Cluster, topicType, o.Field()})
			}
		}
	}
	return page(r, all), nil
}
