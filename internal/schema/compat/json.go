package compat

import (
	"cmp"
	"fmt"
	"slices"

	"klogfs/internal/schema"
	"klogfs/internal/schema/jsonschema"
)

// Confluent's registry doesn't ask which values a JSON Schema accepts. It compares subschemas of the same form keyword by keyword,
// and ignores the keywords for which it has no rule. So it refuses some harmless changes, and accepts some that lose values.
// klogfs stands in for that registry, and does the same.
//
//	json_parse.go       checks the limits
//	json_subschema.go   gives each subschema its form, and follows the references
//	json.go             compares forms, and the branches of allOf, anyOf and oneOf
//	json_values.go      compares enums, patterns and bounds
//	json_members.go     compares the properties of objects, and the items of arrays
//
// In all of them, r is the reader's subschema, and w is the writer's.

// A comparison may look at mostPairs pairs of subschemas, and take mostSteps for their keywords, properties and values.
const mostPairs, mostSteps = 100_000, 4 << 20

// A jsonJudge compares two schemas. After an error, its results mean nothing.
type jsonJudge struct {
	subschemas map[location]*subschema
	// results has the problems of each pair. It has none while the pair is compared, which ends cycles.
	results  map[pair]findings
	patterns jsonschema.Patterns
	steps    int
	err      error
}

type location struct {
	linked  *jsonschema.Linked
	address string
}

type pair struct{ r, w *subschema }

func checkJSON(found *findings, reader, writer *schema.Schema) error {
	r, w, err := parseBoth(reader, writer, parseJSON)
	if err != nil {
		return err
	}
	j := jsonJudge{subschemas: map[location]*subschema{}, results: map[pair]findings{}}
	problems := j.compare(j.at(r, r.Root), j.at(w, w.Root))
	if j.err == nil {
		found.addAll(problems)
	}
	return j.err
}

func (j *jsonJudge) fail(err error) { j.err = cmp.Or(j.err, err) }

func (j *jsonJudge) spend(steps int) {
	j.steps += steps
	if j.steps > mostSteps || len(j.results) > mostPairs {
		j.fail(errTooComplex)
	}
}

// compare returns the reasons why r can't read what w has written.
func (j *jsonJudge) compare(r, w *subschema) findings {
	j.spend(1)
	found, isKnown := j.results[pair{r, w}]
	if isKnown || j.err != nil {
		return found
	}
	j.results[pair{r, w}] = nil
	found = j.compareForms(r, w)
	j.results[pair{r, w}] = found
	return found
}

func (j *jsonJudge) reads(r, w *subschema) bool { return len(j.compare(r, w)) == 0 }

func (j *jsonJudge) compareForms(r, w *subschema) findings {
	switch {
	case r.form == "$ref":
		return j.compare(r.branches[0], w)
	case w.form == "$ref":
		return j.compare(r, w.branches[0])
	case r.form == anything, w.form == nothing:
		return nil
	case r.isCombined() && w.isCombined():
		return j.compareBranches(r, w)
	case r.form == w.form, r.form == "number" && w.form == "integer":
		return j.compareKeywords(r, w)
	case r.isBytes() && w.isBytes():
		return nil
	case r.isCombined() && (r.form != "allOf" || len(r.branches) == 1):
		return j.findReader(r, w)
	case w.form == "allOf", len(w.branches) == 1:
		if slices.ContainsFunc(w.branches, func(branch *subschema) bool { return j.reads(r, branch) }) {
			return nil
		}
	}
	return changedForm(r, w)
}

// compareKeywords compares subschemas of the same form.
func (j *jsonJudge) compareKeywords(r, w *subschema) (found findings) {
	compareBounds(&found, r, w)
	switch r.form {
	case "string":
		comparePatterns(&found, r, w)
	case "number", "integer":
		compareMultiples(&found, r, w)
	case "enum", "const":
		j.compareValues(&found, r, w)
	case "object":
		j.compareObjects(&found, r, w)
	case "array":
		j.compareArrays(&found, r, w)
	case "not":
		if !j.reads(j.child(w, "not"), j.child(r, "not")) {
			found.add("%s/not: the reader excludes more than the writer", r.Path())
		}
	}
	return found
}

func (s *subschema) isCombined() bool {
	return s.form == "allOf" || s.form == "anyOf" || s.form == "oneOf"
}

// isBytes reports whether Kafka Connect has bytes there. Its converter has given decimals different types over time.
func (s *subschema) isBytes() bool { return s.keywords["connect.type"] == "bytes" }

// describe returns the form for a message. The branches explain an allOf or anyOf that the text doesn't spell out.
func (s *subschema) describe() string {
	const mostShown = 4
	if !s.isCombined() || len(s.branches) > mostShown {
		return s.form
	}
	var forms []string
	for _, branch := range s.branches {
		forms = append(forms, branch.form)
	}
	return fmt.Sprint(s.form, forms)
}

func changedForm(r, w *subschema) (found findings) {
	found.add("%s: the reader has %s, and the writer has %s", r.Path(), r.describe(), w.describe())
	return found
}

// findReader looks for a branch of r that reads w.
func (j *jsonJudge) findReader(r, w *subschema) findings {
	if slices.ContainsFunc(r.branches, func(branch *subschema) bool { return j.reads(branch, w) }) {
		return nil
	}
	return j.explain(r, w)
}

// compareBranches compares two combined subschemas. Each branch of the shorter list needs a partner of its own in the other list.
func (j *jsonJudge) compareBranches(r, w *subschema) findings {
	readers, writers := len(r.branches), len(w.branches)
	// With a single branch, the three forms mean the same.
	dropsDemands := readers == 1 && w.form == "allOf"
	addsChoices := writers == 1 && (readers == 1 || r.form == "oneOf")
	readerIsWider := r.form == "anyOf" || dropsDemands || addsChoices
	demandsMore := readers > writers && r.form == "allOf"
	offersLess := readers < writers && w.form != "allOf"
	if r.form != w.form && !readerIsWider || demandsMore || offersLess {
		return changedForm(r, w)
	}
	m := matching{judge: j, readers: r.branches, partners: make([]*subschema, readers)}
	var unmatched []*subschema
	for _, branch := range w.branches {
		if !m.assign(branch, map[int]bool{}) {
			unmatched = append(unmatched, branch)
		}
	}
	if writers-len(unmatched) >= min(readers, writers) {
		return nil
	}
	return j.explain(r, unmatched[0])
}

// explain returns the problem that no branch of r is left for w, and the problems of a branch that looks like w.
func (j *jsonJudge) explain(r, w *subschema) (found findings) {
	found.add("%s: the reader's %s has no branch for the writer's %s at %s", r.Path(), r.describe(), w.describe(), w.Path())
	hasSameForm := func(branch *subschema) bool { return branch.form == w.form || branch.form == "$ref" }
	if i := slices.IndexFunc(r.branches, hasSameForm); i >= 0 {
		found.addAll(j.compare(r.branches[i], w))
	}
	return found
}

// A matching gives as many of the writer's branches as possible a reader's branch of their own.
type matching struct {
	judge   *jsonJudge
	readers []*subschema
	// partners has the writer's branch for each of the readers, or nil.
	partners []*subschema
}

// assign finds a reader for w. If no free one fits, it moves the partner of another reader, unless that reader was tried already.
func (m *matching) assign(w *subschema, tried map[int]bool) bool {
	for i, r := range m.readers {
		if m.partners[i] == nil && m.judge.reads(r, w) {
			m.partners[i] = w
			return true
		}
	}
	for i, r := range m.readers {
		if m.judge.err != nil || m.partners[i] == nil || !m.judge.reads(r, w) || tried[i] {
			continue
		}
		tried[i] = true
		if m.assign(m.partners[i], tried) {
			m.partners[i] = w
			return true
		}
	}
	return false
}
