package registry

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"klogfs/internal/schema"
	"klogfs/internal/schema/catalog"
	"klogfs/internal/schema/compat"
)

// A level says which schemas must be able to read each other's records.
type level struct {
	// backward: the new schema reads old records. forward: old schemas read new records.
	backward, forward bool
	// transitive: all earlier versions count, not only the latest.
	transitive bool
}

var levels = map[string]level{
	"NONE":                {},
	"BACKWARD":            {backward: true},
	"BACKWARD_TRANSITIVE": {backward: true, transitive: true},
	"FORWARD":             {forward: true},
	"FORWARD_TRANSITIVE":  {forward: true, transitive: true},
	"FULL":                {backward: true, forward: true},
	"FULL_TRANSITIVE":     {backward: true, forward: true, transitive: true},
}

// levelFor returns the level of a subject. Another registry may have stored a configuration that klogfs can't follow.
func (r *request) levelFor(subject schema.Version) (level, error) {
	config, err := r.configFor(subject)
	if err != nil {
		return level{}, err
	}
	if name, ok := config.firstBeside(configFields); ok {
		return level{}, refuse(codeNotPermitted, "the configuration has %.100q, which klogfs can't apply: delete it, and set it again", name)
	}
	l, ok := levels[config.text(levelField)]
	if !ok {
		return l, refuse(codeInvalidLevel, "the configuration has the unknown level %.100s: set another one", config[levelField])
	}
	return l, nil
}

// checkCompatible returns an error unless a candidate may follow some versions.
func (r *request) checkCompatible(c candidate, earlier []catalog.Registration) error {
	problems, err := r.problemsOf(c, earlier)
	if len(problems) > 0 {
		const text = "Schema being registered is incompatible with an earlier schema for subject %.200q: %.4000s"
		return refuse(http.StatusConflict, text, c.Version.Subject, strings.Join(problems, "; "))
	}
	return err
}

// problemsOf returns why a candidate may not follow some versions. It fails if it finds no reason, but can't judge all of them.
func (r *request) problemsOf(c candidate, earlier []catalog.Registration) ([]string, error) {
	l, err := r.levelFor(c.Version)
	if err != nil || l == (level{}) {
		return nil, err
	}
	if !l.transitive {
		earlier = earlier[max(len(earlier)-1, 0):]
	}
	var undecided error
	for _, v := range slices.Backward(earlier) {
		if err := r.Context().Err(); err != nil {
			return nil, err
		}
		problems, err := r.compare(l, c, v)
		if len(problems) > 0 {
			return problems, nil
		}
		if err != nil && undecided == nil {
			const text = "version %d of %.200q: %.2000v: to register the schema without a check, set the subject's compatibility level to NONE"
			undecided = refuse(http.StatusConflict, text, v.Version.Number, c.Version.Subject, err)
		}
	}
	return nil, undecided
}

// compare checks a candidate against one version, in the directions of a level.
func (r *request) compare(l level, c candidate, v catalog.Registration) (problems []string, undecided error) {
	old, err := r.Resolve(v)
	if err != nil {
		return nil, err
	}
	check := func(reader, writer *schema.Schema, format string) {
		found, err := compat.Check(reader, writer)
		undecided = cmp.Or(undecided, err)
		for _, problem := range found {
			problems = append(problems, fmt.Sprintf(format, v.Version.Number, problem))
		}
	}
	if l.backward {
		check(c.resolved, old, "the new schema can't read version %d: %s")
	}
	if l.forward {
		check(old, c.resolved, "version %d can't read the new schema: %s")
	}
	return problems, undecided
}

// testCompatibility checks a schema against the version in the path. Without one, it checks as a registration does.
func (r *request) testCompatibility() (any, error) {
	c, err := r.parseCandidate()
	if err != nil {
		return nil, err
	}
	earlier := r.liveVersions(c.Version)
	if name := r.PathValue("version"); name != "" && (name != "latest" || len(earlier) > 0) { // any schema can be the first
		v, err := r.byVersion()
		if err != nil {
			return nil, err
		}
		earlier = []catalog.Registration{v}
	}
	if err := r.resolve(&c); err != nil {
		return nil, err
	}
	problems, err := r.problemsOf(c, earlier)
	answer := map[string]any{"is_compatible": len(problems) == 0}
	if r.flag("verbose") {
		answer["messages"] = append([]string{}, problems...)
	}
	return answer, err
}
