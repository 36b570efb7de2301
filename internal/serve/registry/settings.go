package registry

import (
	"encoding/json"
	"slices"
	"strings"

	"klogfs/internal/schema"
)

// config returns the configuration of a subject, a context, or the registry.
func (r *request) config() (any, error) {
	subject := r.qualify(r.PathValue("subject"))
	stored := r.Config(subject)
	if stored == nil && subject.Subject != "" && !r.flag("defaultToGlobal") {
		return nil, refuse(codeNoConfig, "Subject '%.200s' does not have subject-level compatibility configured", subject.QualifiedSubject())
	}
	for _, wider := range []schema.Version{{Context: subject.Context}, {}} {
		if stored == nil {
			stored = r.Config(wider)
		}
	}
	config := map[string]json.RawMessage{}
	if stored == nil {
		config["compatibilityLevel"] = json.RawMessage(`"BACKWARD"`) // the default of a registry, which the topic lacks
	} else if err := json.Unmarshal(stored, &config); err != nil {
		return nil, err
	}
	delete(config, "subject") // only the record has it
	return config, nil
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
