package where

import (
	"slices"

	"github.com/itchyny/gojq"
)

// rewriteIndexes changes each TERM[INDEX] with a computed index to INDEX as $i | TERM | .[$i], because an index that is
// an array must be compared with elements in our way.
func rewriteIndexes(t *gojq.Term) {
	if t.Type == gojq.TermTypeIndex && isComputed(t.Index) {
		*t = gojq.Term{Type: gojq.TermTypeIdentity, SuffixList: slices.Insert(t.SuffixList, 0, &gojq.Suffix{Index: t.Index})}
	}
	for {
		i := slices.IndexFunc(t.SuffixList, func(s *gojq.Suffix) bool { return isComputed(s.Index) })
		if i < 0 {
			return
		}
		indexed := *t
		indexed.SuffixList = t.SuffixList[:i]
		end := i + 1
		if end < len(t.SuffixList) && t.SuffixList[end].Optional {
			end++
		}
		*t = parenthesized(lookUp(&indexed, *t.SuffixList[i].Index, t.SuffixList[i+1:end]), t.SuffixList[end:])
	}
}

// isComputed reports whether an index, which may be nil, has more than literal names and numbers.
func isComputed(index *gojq.Index) bool {
	if index == nil {
		return false
	}
	_, isName := fieldName(index)
	return !isName && (index.Str != nil || !isLiteralBound(index.Start) || !isLiteralBound(index.End))
}

func isLiteralBound(q *gojq.Query) bool {
	t := plainTerm(q)
	return q == nil || t != nil && t.Type == gojq.TermTypeNumber
}

// lookUp returns a query for an element or a slice of a term. optional has the question mark after the index, if there is one.
func lookUp(t *gojq.Term, index gojq.Index, optional []*gojq.Suffix) *gojq.Query {
	const start, end = "$_where_start", "$_where_end"
	if index.Str != nil {
		index.Start = &gojq.Query{Term: &gojq.Term{Type: gojq.TermTypeString, Str: index.Str}}
	}
	step := &gojq.Term{Type: gojq.TermTypeIndex, Index: &gojq.Index{Start: call(start)}}
	body := piped(&gojq.Query{Term: t}, &gojq.Query{Term: step})
	if index.IsSlice {
		step.Index = &gojq.Index{Start: call(start), End: call(end), IsSlice: true}
		body = bound(index.End, end, body)
	} else {
		element := *step
		*step = gojq.Term{Type: gojq.TermTypeIf, If: &gojq.If{
			Cond: call("_where_are_arrays", call(start)),
			Then: call("_where_find", call(start)),
			Else: &gojq.Query{Term: &element},
		}}
	}
	step.SuffixList = optional
	return bound(index.Start, start, body)
}

// bound returns SOURCE as VARIABLE | BODY. A source that is nil stands for null.
func bound(source *gojq.Query, variable string, body *gojq.Query) *gojq.Query {
	if source == nil {
		source = &gojq.Query{Term: &gojq.Term{Type: gojq.TermTypeNull}}
	}
	return &gojq.Query{Left: source, Op: gojq.OpPipe, Patterns: []*gojq.Pattern{{Name: variable}}, Right: body}
}

func parenthesized(q *gojq.Query, suffixes []*gojq.Suffix) gojq.Term {
	return gojq.Term{Type: gojq.TermTypeQuery, Query: q, SuffixList: suffixes}
}
