package avro

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"klogfs/internal/schema"
)

// This file has the specification's rules for resolving schemas. twmb/avro can't judge for a registry: it gives each nullable
// field a default, which other readers don't, and refuses a decimal with more digits.

// A comparison may look at mostPairs pairs of types, and at mostNames of their fields, symbols, branches and aliases.
const mostPairs, mostNames = 1 << 19, 1 << 24

var errTooComplex = errors.New("the schemas are too complex")

// promotions has the other kinds that can read a kind.
var promotions = map[kind][]kind{
	kindInt: {kindLong, kindFloat, kindDouble}, kindLong: {kindFloat, kindDouble}, kindFloat: {kindDouble},
	kindString: {kindBytes}, kindBytes: {kindString},
}

// A pair has the reader's type and the writer's at one place of a value.
type pair struct {
	r, w   *node
	parent *pair
	step   string // from the parent, or ""
}

// A resolution compares each pair of types once.
type resolution struct {
	queue     []*pair
	seen      map[[2]*node]bool
	names     int
	conflicts []string
	most      int
}

// Conflicts returns up to some reasons why reader can't read what writer has written, and none if it can.
func Conflicts(reader, writer *schema.Schema, most int) (_ []string, err error) {
	defer recoverTo(&err, "parser")
	r, err := (&parser{named: map[fullName]*node{}, keepsJSON: true}).parse(reader)
	if err != nil {
		return nil, fmt.Errorf("the reader's schema: %w", err)
	}
	w, err := (&parser{named: map[fullName]*node{}}).parse(writer)
	if err != nil {
		return nil, fmt.Errorf("the writer's schema: %w", err)
	}
	c := resolution{seen: map[[2]*node]bool{}, most: most}
	c.add(nil, "#", r, w)
	for ; len(c.queue) > 0 && len(c.conflicts) < most; c.queue = c.queue[1:] {
		c.compare(c.queue[0])
		if len(c.seen) > mostPairs || c.names > mostNames {
			return c.conflicts, errTooComplex
		}
	}
	return c.conflicts, nil
}

func (c *resolution) add(parent *pair, step string, r, w *node) {
	if !c.seen[[2]*node{r, w}] {
		c.seen[[2]*node{r, w}] = true
		c.queue = append(c.queue, &pair{r, w, parent, step})
	}
}

// count notes the work for some names. A long one counts as several.
func (c *resolution) count(names []string) {
	for _, name := range names {
		c.names += 1 + len(name)/64
	}
}

func (c *resolution) report(at *pair, format string, args ...any) {
	if len(c.conflicts) == c.most {
		return
	}
	var path []string
	for ; at != nil; at = at.parent {
		if at.step != "" {
			path = append(path, at.step)
		}
	}
	slices.Reverse(path)
	c.conflicts = append(c.conflicts, shorten(strings.Join(path, "."), maxCause)+": "+fmt.Sprintf(format, args...))
}

func (c *resolution) compare(p *pair) {
	r, w := p.r, p.w
	c.count(r.names)
	c.count(w.names)
	switch {
	case w.kind == kindUnion:
		for _, branch := range w.children {
			c.add(p, "", r, branch)
		}
	case r.kind == kindUnion:
		c.compareBranch(p)
	case slices.Contains(promotions[w.kind], r.kind):
	case r.kind != w.kind || !c.answersTo(r, w.name) && r.name.name != w.name.name:
		c.report(p, "the reader's %s can't read the writer's %s", r.typeName(), w.typeName())
	case r.size != w.size:
		c.report(p, "the reader's fixed has %d bytes, and the writer's %d", r.size, w.size)
	case r.kind == kindRecord:
		c.compareFields(p)
	case r.kind == kindEnum:
		c.compareSymbols(p)
	case r.kind == kindArray:
		c.add(p, "items", r.children[0], w.children[0])
	case r.kind == kindMap:
		c.add(p, "values", r.children[0], w.children[0])
	case r.logical.form == formDecimal && w.logical.form == formDecimal:
		c.compareDecimals(p)
	}
}

// compareDecimals allows the reader more digits, as Confluent's registry does. The specification wants the same number.
func (c *resolution) compareDecimals(p *pair) {
	r, w := p.r.logical, p.w.logical
	if r.scale != w.scale {
		c.report(p, "the reader's decimal has the scale %d, and the writer's %d", r.scale, w.scale)
	} else if r.precision < w.precision {
		c.report(p, "the reader's decimal(%d,%d) can't hold the writer's decimal(%d,%d)", r.precision, r.scale, w.precision, w.scale)
	}
}

// answersTo reports whether a reader's type has a full name, or an alias with it.
func (c *resolution) answersTo(r *node, name fullName) bool {
	aliases := stringsIn(r.declared["aliases"])
	c.count(aliases)
	return r.name == name || slices.ContainsFunc(aliases, func(alias string) bool { return qualify(r.name.space, alias) == name })
}

// compareBranch chooses the branch of the reader's union that is closest to the writer's type.
func (c *resolution) compareBranch(p *pair) {
	w := p.w
	c.names += len(p.r.children)
	for _, matches := range []func(r *node) bool{
		func(r *node) bool { return r.kind == w.kind && r.size == w.size && c.answersTo(r, w.name) },
		func(r *node) bool { return r.kind == w.kind && r.size == w.size && r.name.name == w.name.name },
		func(r *node) bool { return slices.Contains(promotions[w.kind], r.kind) },
	} {
		if i := slices.IndexFunc(p.r.children, matches); i >= 0 {
			c.add(p, "", p.r.children[i], w)
			return
		}
	}
	c.report(p, "the reader's union can't read the writer's %s", w.typeName())
}

func (c *resolution) compareFields(p *pair) {
	written := indexOf(p.w.names)
	fields, _ := p.r.declared["fields"].([]any)
	for i, name := range p.r.names {
		field, _ := fields[i].(map[string]any)
		var sources []int
		aliases := append(stringsIn(field["aliases"]), name)
		c.count(aliases)
		for _, alias := range aliases {
			if j, ok := written[alias]; ok && len(sources) < 2 && !slices.Contains(sources, j) {
				sources = append(sources, j)
			}
		}
		value, hasDefault := field["default"]
		switch at := (&pair{parent: p, step: name}); {
		case len(sources) == 1:
			c.add(p, name, p.r.children[i], p.w.children[sources[0]])
		case len(sources) > 1:
			c.report(at, "by its aliases, the field matches both %s and %s of the writer", p.w.names[sources[0]], p.w.names[sources[1]])
		case !hasDefault:
			c.report(at, "the writer lacks this field, and the reader has no default")
		case !c.mayHold(p.r.children[i], value):
			c.report(at, "the writer lacks this field, and the reader's default doesn't fit its type")
		}
	}
}

func (c *resolution) compareSymbols(p *pair) {
	known := indexOf(p.r.names)
	fallback, isGiven := p.r.declared["default"].(string)
	if _, isKnown := known[fallback]; isGiven && isKnown {
		return
	}
	for _, symbol := range p.w.names {
		if _, isKnown := known[symbol]; !isKnown {
			c.report(p, "the reader's enum lacks the symbol %s, and has no default", quote(symbol))
			return
		}
	}
}

// mayHold reports whether a default fits a reader's type. A registry stores one that doesn't, but it can't fill an old record.
func (c *resolution) mayHold(n *node, value any) bool {
	c.names += 1 + len(n.names)
	if c.names > mostNames {
		return true // the comparison ends with an error
	}
	if n.kind == kindUnion {
		return slices.ContainsFunc(n.children, func(branch *node) bool { return c.mayHold(branch, value) })
	}
	isOdd := func(element any) bool { return !c.mayHold(n.children[0], element) }
	switch value := value.(type) {
	case bool:
		return n.kind == kindBoolean
	case float64:
		return n.kind >= kindInt && n.kind <= kindDouble
	case string:
		if n.kind == kindFloat || n.kind == kindDouble { // Java parses it, as for "NaN"
			_, err := strconv.ParseFloat(value, 64)
			return err == nil
		}
		return n.kind >= kindBytes && n.kind <= kindFixed || n.kind == kindEnum && slices.Contains(n.names, value)
	case []any:
		return n.kind == kindArray && !slices.ContainsFunc(value, isOdd)
	case map[string]any:
		if n.kind == kindRecord {
			return c.mayFill(n, value)
		}
		c.names += len(value)
		return n.kind == kindMap && !slices.ContainsFunc(slices.Collect(maps.Values(value)), isOdd)
	}
	return n.kind == kindNull
}

// mayFill is mayHold for a record.
func (c *resolution) mayFill(n *node, members map[string]any) bool {
	for i, name := range n.names {
		member, isGiven := members[name]
		if isGiven && !c.mayHold(n.children[i], member) || !isGiven && !n.hasDefault(i) {
			return false
		}
	}
	return true
}

func indexOf(names []string) map[string]int {
	index := make(map[string]int, len(names))
	for i, name := range names {
		index[name] = i
	}
	return index
}

// stringsIn returns those in a JSON array.
func stringsIn(array any) (all []string) {
	elements, _ := array.([]any)
	for _, element := range elements {
		if text, ok := element.(string); ok {
			all = append(all, text)
		}
	}
	return all
}
