package where

import (
	"reflect"
	"slices"

	"github.com/itchyny/gojq"
)

// testsPerCode is how many records a code with computed patterns tests before it is replaced. gojq's code keeps each pattern
// that it has seen, and each record may have its own.
const testsPerCode = 1000

var patternFunctions = []string{"test", "match", "capture", "scan", "split", "splits", "sub", "gsub"}

// hasComputedPattern reports whether a query has a regular expression that isn't a literal string.
func hasComputedPattern(q *gojq.Query) (has bool) {
	eachNode(reflect.ValueOf(q), func(node any) {
		f, ok := node.(*gojq.Func)
		if !ok || len(f.Args) == 0 || !slices.Contains(patternFunctions, f.Name) {
			return
		}
		t := plainTerm(f.Args[0])
		has = has || t == nil || t.Type != gojq.TermTypeString || len(t.Str.Queries) > 0
	})
	return has
}
