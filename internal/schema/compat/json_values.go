package compat

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"unicode/utf8"
)

// kinds is a set of kinds of JSON values.
type kinds uint8

const (
	nullKind kinds = 1 << iota
	booleanKind
	integerKind
	fractionKind
	stringKind
	arrayKind
	objectKind

	numberKinds = integerKind | fractionKind
	anyKind     = objectKind<<1 - 1
)

var (
	kindsOfType = map[string]kinds{
		"null": nullKind, "boolean": booleanKind, "integer": integerKind, "number": numberKinds,
		"string": stringKind, "array": arrayKind, "object": objectKind,
	}
	kindNames = map[kinds]string{
		nullKind: "null", booleanKind: "booleans", integerKind: "integers", fractionKind: "fractions",
		stringKind: "strings", arrayKind: "arrays", objectKind: "objects",
	}
)

// concerns has the kinds that the standard's keywords restrict. Those with subschemas are missing if they restrict all.
var concerns = func() map[string]kinds {
	all := map[string]kinds{}
	for of, keywords := range map[kinds]string{
		anyKind:                  "type enum const",
		numberKinds:              "minimum maximum exclusiveMinimum exclusiveMaximum multipleOf",
		stringKind:               "minLength maxLength pattern contentEncoding contentMediaType",
		stringKind | numberKinds: "format",
		arrayKind:                "minItems maxItems uniqueItems minContains maxContains contains items prefixItems additionalItems",
		objectKind: "minProperties maxProperties required properties patternProperties additionalProperties propertyNames " +
			"dependencies dependentRequired dependentSchemas",
	} {
		for keyword := range strings.FieldsSeq(keywords) {
			all[keyword] = of
		}
	}
	return all
}()

// concernOf returns the kinds for which a keyword matters. One of an application, such as connect.type, says nothing about null.
func concernOf(keyword string, r, w *subschema) kinds {
	if r.inner[keyword] != nil || w.inner[keyword] != nil {
		return cmp.Or(concerns[keyword], anyKind)
	}
	return cmp.Or(concerns[keyword], anyKind&^nullKind)
}

// isAboutValues reports whether this file judges a keyword.
func isAboutValues(keyword string, draft int) bool {
	isBound := func(b bound) bool { return keyword == b.keyword || keyword == b.exclusive && keyword != "" }
	return keyword == "type" || keyword == "enum" || keyword == "const" && draft > 4 || slices.ContainsFunc(bounds, isBound)
}

func (k kinds) each(yield func(kinds) bool) {
	for kind := nullKind; kind <= objectKind; kind <<= 1 {
		if k&kind != 0 && !yield(kind) {
			return
		}
	}
}

// inspect returns the kind of a value, and what its bounds apply to, if it has any.
func inspect(v any) (kinds, *big.Rat) {
	count := func(n int) *big.Rat { return big.NewRat(int64(n), 1) }
	switch v := v.(type) {
	case bool:
		return booleanKind, nil
	case json.Number:
		n, _ := new(big.Rat).SetString(string(v)) // parseJSON has limited it
		if n.IsInt() {
			return integerKind, n
		}
		return fractionKind, n
	case string:
		return stringKind, count(utf8.RuneCountInString(v))
	case []any:
		return arrayKind, count(len(v))
	case object:
		return objectKind, count(len(v))
	}
	return nullKind, nil
}

// spelling is the same for equal values.
func spelling(v any) string {
	var parts []string
	switch v := v.(type) {
	case json.Number:
		_, n := inspect(v)
		return n.RatString()
	case []any:
		for _, element := range v {
			parts = append(parts, spelling(element))
		}
	case object:
		for _, name := range names(v, nil) {
			parts = append(parts, spelling(name)+":"+spelling(v[name]))
		}
	default:
		return fmt.Sprintf("%#v", v)
	}
	return fmt.Sprintf("%T%s", v, parts)
}

// listed returns the values of some kinds that enum and const allow. ok is false without these keywords.
func (s *subschema) listed(of kinds) (values []any, ok bool) {
	values, ok = s.rules["enum"].([]any)
	if only, isConst := s.rules["const"]; isConst && s.Draft > 4 {
		spelled := spelling(only)
		isAllowed := !ok || slices.ContainsFunc(values, func(v any) bool { return spelling(v) == spelled })
		values, ok = nil, true
		if isAllowed {
			values = []any{only}
		}
	}
	isOther := func(v any) bool {
		kind, _ := inspect(v)
		return of&kind == 0
	}
	return slices.DeleteFunc(slices.Clone(values), isOther), ok
}

// ownKinds returns the kinds that type, enum and const allow.
func (s *subschema) ownKinds() kinds {
	var byType, byValue kinds
	types, isList := s.rules["type"].([]any)
	if !isList {
		types = []any{s.rules["type"]}
	}
	for _, name := range types {
		byType |= kindsOfType[fmt.Sprint(name)]
	}
	if !has(s.rules, "type") {
		byType = anyKind
	}
	values, isListed := s.listed(byType)
	if !isListed {
		return byType
	}
	for _, v := range values {
		kind, _ := inspect(v)
		byValue |= kind
	}
	return byValue
}

// reportKinds notes the writer's kinds that the reader lacks, if there are any.
func (j *jsonJudge) reportKinds(r *subschema, missing kinds) {
	var words []string
	for kind := range missing.each {
		words = append(words, kindNames[kind])
	}
	if missing != 0 {
		j.add("%s: the writer allows %s, and the reader doesn't", r.Path(), strings.Join(words, ", "))
	}
}

func (j *jsonJudge) compareEnums(r, w *subschema, of kinds) {
	accepted, isListed := r.listed(of)
	if !isListed {
		return
	}
	written, isListed := w.listed(of)
	if !isListed && of&^(nullKind|booleanKind) != 0 {
		j.add("%s: the reader allows only the values that it lists, and the writer also others", r.Path())
		return
	}
	if !isListed && of&booleanKind != 0 {
		written = []any{false, true}
	}
	known := map[string]bool{}
	for _, v := range accepted {
		known[spelling(v)] = true
	}
	if i := slices.IndexFunc(written, func(v any) bool { return !known[spelling(v)] }); i >= 0 {
		text, _ := json.Marshal(written[i]) // it was JSON
		j.add("%s: the writer allows %s, and the reader's enum lacks it", r.Path(), text)
	}
}

// A bound limits a number or a length. sign is 1 for an upper bound, and −1 for a lower one.
type bound struct {
	keyword, exclusive string
	sign               int64
}

var bounds = []bound{
	{"minimum", "exclusiveMinimum", -1},
	{"maximum", "exclusiveMaximum", 1},
	{"minLength", "", -1},
	{"maxLength", "", 1},
	{"minItems", "", -1},
	{"maxItems", "", 1},
	{"minProperties", "", -1},
	{"maxProperties", "", 1},
}

// A limit is the value of a bound times its sign, so a lower one is always stricter.
type limit struct {
	value       *big.Rat
	isExclusive bool
}

func (l limit) compare(other limit) int {
	if order := l.value.Cmp(other.value); order != 0 || l.isExclusive == other.isExclusive {
		return order
	}
	if l.isExclusive {
		return -1
	}
	return 1
}

// forIntegers returns the largest integer within the limit.
func (l limit) forIntegers() limit {
	floor := new(big.Int).Div(l.value.Num(), l.value.Denom())
	if l.isExclusive && l.value.IsInt() {
		floor.Sub(floor, big.NewInt(1))
	}
	return limit{value: new(big.Rat).SetInt(floor)}
}

func (b bound) limitAt(value *big.Rat, isExclusive bool) limit {
	return limit{new(big.Rat).Mul(value, big.NewRat(b.sign, 1)), isExclusive}
}

// limitsIn returns those that the keywords of a subschema set.
func (b bound) limitsIn(s *subschema) (all []limit) {
	if kind, value := inspect(s.rules[b.keyword]); kind&numberKinds != 0 {
		all = append(all, b.limitAt(value, b.exclusive != "" && s.rules[b.exclusive] == true)) // as draft 4 writes it
	}
	if kind, value := inspect(s.rules[b.exclusive]); kind&numberKinds != 0 && b.exclusive != "" {
		all = append(all, b.limitAt(value, true))
	}
	return all
}

// implied returns the limits that the values of some kinds in a subschema keep anyway.
func (b bound) implied(s *subschema, of kinds) (all []limit) {
	if of&numberKinds == 0 && b.sign < 0 { // no length is negative
		all = append(all, limit{value: new(big.Rat)})
	}
	var each []limit
	values, _ := s.listed(of)
	for _, v := range values {
		_, size := inspect(v)
		each = append(each, b.limitAt(size, false))
	}
	if len(each) > 0 {
		all = append(all, slices.MaxFunc(each, limit.compare))
	}
	return all
}

func (j *jsonJudge) compareBounds(r, w *subschema, of kinds) {
	for _, b := range bounds {
		of, demanded := of&concerns[b.keyword], b.limitsIn(r)
		if of == 0 || len(demanded) == 0 {
			continue
		}
		kept := slices.Concat(b.limitsIn(w), b.implied(w, of))
		isEnough := func(l limit) bool {
			if of&fractionKind == 0 {
				l = l.forIntegers()
			}
			return l.compare(slices.MinFunc(demanded, limit.compare)) <= 0
		}
		if !slices.ContainsFunc(kept, isEnough) {
			j.add("%s: the writer allows values beyond the reader's %s", r.Path(), b.keyword)
		}
	}
}
