package compat

import (
	"fmt"
	"reflect"
	"slices"

	"klogfs/internal/schema"
)

// A JSON Schema can read another one if it accepts all of its values. Each kind of value is judged by itself, so a list of types
// and an anyOf mean the same.
//
//	json_parse.go       checks the limits; json_subschema.go follows the references
//	json.go             finds the reader's subschema for each of the writer's
//	json_values.go      compares types, enums and bounds; json_properties.go: the properties of objects

// A comparison may look at mostPairs pairs of subschemas, and at mostMembers of their keywords, properties and values.
const mostPairs, mostMembers = 100_000, 4 << 20

type jsonJudge struct {
	*findings
	// assumed has the comparisons that have begun and not failed, and order has their order. That ends cycles.
	assumed map[comparison]bool
	order   []comparison
	// nextBranch is for findBranch, by the address of a choice.
	nextBranch map[string]int

	pairs, members int
}

// A comparison without kinds asks whether two subschemas are the same.
type comparison struct {
	r, w  *subschema
	kinds kinds
}

func checkJSON(found *findings, reader, writer *schema.Schema) error {
	r, w, err := parseBoth(reader, writer, parseJSON)
	if err != nil {
		return err
	}
	j := jsonJudge{findings: found, assumed: map[comparison]bool{}, nextBranch: map[string]int{}}
	for _, path := range sharedRoots(asObject(r.Root.JSON), asObject(w.Root.JSON)) {
		var roots [2]*subschema
		for i, g := range []*graph{r, w} {
			place := g.Root
			for _, step := range path {
				place = place.Child(step)
			}
			if roots[i], err = g.at(place); err != nil {
				return err
			}
		}
		if err := j.compare(roots[0], roots[1], anyKind); err != nil {
			return err
		}
	}
	return nil
}

// sharedRoots returns the path of the root, and of each definition that both have. Other schemas may refer to these.
func sharedRoots(r, w object) [][]string {
	paths := [][]string{nil}
	for _, keyword := range []string{"definitions", "$defs"} {
		for _, name := range names(asObject(r[keyword]), nil) {
			if has(asObject(w[keyword]), name) {
				paths = append(paths, []string{keyword, name})
			}
		}
	}
	return paths
}

// begin reports whether a comparison is new.
func (j *jsonJudge) begin(c comparison) (isNew bool, _ error) {
	if j.assumed[c] {
		return false, nil
	}
	j.pairs++
	j.members += c.r.size + c.w.size
	if j.isExhausted() {
		return false, errTooComplex
	}
	j.assumed[c] = true
	j.order = append(j.order, c)
	return true, nil
}

func (j *jsonJudge) isExhausted() bool { return j.pairs > mostPairs || j.members > mostMembers }

// compare checks that r accepts all values of some kinds that w accepts.
func (j *jsonJudge) compare(r, w *subschema, of kinds) error {
	of &= w.kinds
	if of == 0 {
		return nil
	}
	if isNew, err := j.begin(comparison{r, w, of}); !isNew {
		return err
	}
	switch {
	case r.dependsOnOthers() || w.dependsOnOthers():
		return j.checkSame(r, w)
	case r.choice == "" && w.choice == "":
		return j.compareRules(r, w, of)
	case w.choice != "" && len(w.rules) == 1:
		for _, branch := range w.branches {
			if err := j.compare(r, branch, of); err != nil {
				return err
			}
		}
		return nil
	case r.choice != "" && len(r.rules) == 1:
		return j.compareBranches(r, w, of)
	}
	return j.compareBeside(r, w, of)
}

// dependsOnOthers reports whether a keyword applies to what the other subschemas leave.
func (s *subschema) dependsOnOthers() bool {
	return has(s.rules, "unevaluatedProperties") || has(s.rules, "unevaluatedItems")
}

// compareBeside compares the keywords beside a choice, and then the rest.
func (j *jsonJudge) compareBeside(r, w *subschema, of kinds) error {
	keywords := slices.Concat(r.beside(), w.beside())
	// Keywords affect each other, so only those of applications can be taken from a subschema that is built in another way.
	isStandard := func(keyword string) bool {
		return r.inner[keyword] != nil || w.inner[keyword] != nil || concerns[keyword] != 0
	}
	if r.choice != w.choice && slices.ContainsFunc(keywords, isStandard) {
		return changed(r, max(r.choice, w.choice))
	}
	readersOwn, readersRest := r.split(keywords)
	writersOwn, writersRest := w.split(keywords)
	if err := j.compareRules(readersOwn, writersOwn, of); err != nil {
		return err
	}
	return j.compare(readersRest, writersRest, of)
}

// compareBranches finds a branch of the reader's choice for each kind.
func (j *jsonJudge) compareBranches(r, w *subschema, of kinds) error {
	var some, shared kinds
	for _, branch := range r.branches {
		shared |= some & branch.kinds
		some |= branch.kinds
	}
	j.reportKinds(r, of&^some)
	for _, branch := range r.branches {
		if err := j.compare(branch, w, of&branch.kinds&^shared); err != nil {
			return err
		}
	}
	for kind := range (of & shared).each {
		if !j.findBranch(r, w, kind) {
			return j.orExhausted(fmt.Errorf("no single branch of %s/%s accepts all of the writer's %s", r.Path(), r.choice, w.Path()))
		}
	}
	return nil
}

// findBranch begins after the last one that has fit, because two versions mostly have their branches in the same order.
func (j *jsonJudge) findBranch(r, w *subschema, kind kinds) bool {
	first := j.nextBranch[r.Address]
	for n := range r.branches {
		i := (first + n) % len(r.branches)
		if r.branches[i].kinds&kind != 0 && j.accepts(r.branches[i], w, kind) {
			j.nextBranch[r.Address] = i + 1
			return true
		}
	}
	return false
}

func (j *jsonJudge) orExhausted(err error) error {
	if j.isExhausted() {
		return errTooComplex
	}
	return err
}

// accepts is like compare, but leaves no trace of a failure.
func (j *jsonJudge) accepts(r, w *subschema, of kinds) bool {
	outer, begun := j.findings, len(j.order)
	j.findings = new(findings)
	defer func() { j.findings = outer }()
	if j.compare(r, w, of) == nil && len(*j.findings) == 0 {
		return true
	}
	for _, c := range j.order[begun:] {
		delete(j.assumed, c)
	}
	j.order = j.order[:begun]
	return false
}

// standAlone has keywords that affect no other, so a reader without one only accepts more.
var standAlone = []string{"pattern", "format", "multipleOf", "uniqueItems"}

// compareRules is like compare, for subschemas without a choice.
func (j *jsonJudge) compareRules(r, w *subschema, of kinds) error {
	of &= w.ownKinds()
	j.reportKinds(r, of&^r.ownKinds())
	of &= r.ownKinds()
	if of == 0 || len(r.rules) == 0 {
		return nil
	}
	if r.Draft != w.Draft {
		return changed(r, "$schema")
	}
	j.compareEnums(r, w, of)
	j.compareBounds(r, w, of)
	for _, keyword := range names(r.rules, w.rules) {
		if isAboutValues(keyword, r.Draft) || isAboutProperties(keyword, r, w) || of&concernOf(keyword, r, w) == 0 {
			continue
		}
		if !has(r.rules, keyword) && slices.Contains(standAlone, keyword) {
			continue
		}
		if err := j.compareKeyword(keyword, r, w, j.comparerOf(keyword, of)); err != nil {
			return err
		}
	}
	if of&objectKind == 0 {
		return nil
	}
	return j.compareProperties(r, w)
}

// comparerOf returns the function for the subschemas of a keyword. Below one such as "not", accepting more values can make the
// whole schema accept fewer, so nothing may change.
func (j *jsonJudge) comparerOf(keyword string, of kinds) func(r, w *subschema) error {
	switch keyword {
	case "items", "prefixItems", "additionalProperties", "propertyNames":
		return func(r, w *subschema) error { return j.compare(r, w, anyKind) }
	case "allOf", "anyOf", "$dynamicRef", "$recursiveRef":
		return func(r, w *subschema) error { return j.compare(r, w, of) }
	}
	return j.checkSame
}

// checkSame returns an error unless two subschemas have the same rules.
func (j *jsonJudge) checkSame(r, w *subschema) error {
	if isNew, err := j.begin(comparison{r: r, w: w}); !isNew {
		return err
	}
	if r.Draft != w.Draft {
		return changed(r, "$schema")
	}
	for _, keyword := range names(r.rules, w.rules) {
		if err := j.compareKeyword(keyword, r, w, j.checkSame); err != nil {
			return err
		}
	}
	return nil
}

// compareKeyword returns an error unless a keyword is the same in r and w, apart from its subschemas.
func (j *jsonJudge) compareKeyword(keyword string, r, w *subschema, compare func(r, w *subschema) error) error {
	readers, writers := r.within(keyword), w.within(keyword)
	isSame := has(r.rules, keyword) == has(w.rules, keyword) && slices.Equal(names(readers, nil), names(writers, nil))
	if !isSame || readers == nil && !reflect.DeepEqual(r.rules[keyword], w.rules[keyword]) {
		return changed(r, keyword)
	}
	for _, name := range names(readers, nil) {
		if err := compare(readers[name], writers[name]); err != nil {
			return err
		}
	}
	return nil
}

func changed(r *subschema, keyword string) error {
	return fmt.Errorf("%s/%s has changed", r.Path(), keyword)
}
