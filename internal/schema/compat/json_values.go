package compat

import (
	"encoding/json"
	"math/big"
	"strings"
)

var numberBounds = []string{"minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum"}

// boundsOf has the keywords that limit a number or a length, by form.
var boundsOf = map[string][]string{
	"number":  numberBounds,
	"integer": numberBounds,
	"string":  {"minLength", "maxLength"},
	"array":   {"minItems", "maxItems"},
	"object":  {"minProperties", "maxProperties"},
}

// number returns the value of a keyword, or nil if that is no number. In draft 4, exclusiveMinimum is a boolean, which doesn't count.
func (s *subschema) number(keyword string) *big.Rat {
	text, _ := s.keywords[keyword].(json.Number)
	n, _ := new(big.Rat).SetString(string(text)) // parseJSON has limited its size
	return n
}

// compareBounds compares each keyword only with itself. So minimum can't replace exclusiveMinimum.
func compareBounds(found *findings, r, w *subschema) {
	for _, keyword := range boundsOf[r.form] {
		reader, writer := r.number(keyword), w.number(keyword)
		isUpper := strings.Contains(strings.ToLower(keyword), "max")
		switch {
		case reader == nil:
		case writer == nil:
			found.add("%s: only the reader has %s", r.Path(), keyword)
		case isUpper && reader.Cmp(writer) < 0, !isUpper && reader.Cmp(writer) > 0:
			found.add("%s: the writer allows values beyond the reader's %s", r.Path(), keyword)
		}
	}
}

func compareMultiples(found *findings, r, w *subschema) {
	reader, writer := r.number("multipleOf"), w.number("multipleOf")
	if reader == nil || reader.Sign() == 0 {
		return
	}
	if writer == nil || !writer.Quo(writer, reader).IsInt() {
		found.add("%s: the writer allows numbers that don't fit the reader's multipleOf", r.Path())
	}
}

func comparePatterns(found *findings, r, w *subschema) {
	if pattern, ok := r.keywords["pattern"].(string); ok && w.keywords["pattern"] != pattern {
		found.add("%s: the reader has a pattern that the writer lacks", r.Path())
	}
}

// compareValues compares two enums, or two constants.
func (j *jsonJudge) compareValues(found *findings, r, w *subschema) {
	accepted, written := []any{r.keywords["const"]}, []any{w.keywords["const"]}
	if r.form == "enum" {
		accepted, written = asList(r.keywords["enum"]), asList(w.keywords["enum"])
	}
	if missing := j.firstMissing(written, accepted); missing != "" {
		found.add("%s: the writer allows %s, and the reader's %s lacks it", r.Path(), missing, r.form)
	}
}

// firstMissing returns the text of the first value that a list lacks, or "".
func (j *jsonJudge) firstMissing(values, list []any) string {
	known := j.setOf(list)
	for _, v := range values {
		if text := j.textOf(v); !known[text] {
			return text
		}
	}
	return ""
}

// setOf returns the texts of some values.
func (j *jsonJudge) setOf(values []any) map[string]bool {
	set := map[string]bool{}
	for _, v := range values {
		set[j.textOf(v)] = true
	}
	return set
}
