package where

import (
	_ "embed" // for builtins.jq
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/itchyny/gojq"
)

//go:embed builtins.jq
var builtinsText string

var parseBuiltins = sync.OnceValues(func() (*gojq.Query, error) {
	var text strings.Builder
	for _, w := range wrappers() {
		text.WriteString(w.definitions())
	}
	return gojq.Parse(text.String() + builtinsText + ".")
})

// builtinsFor returns the definitions of the wrappers and of builtins.jq that a query may need. To compile all would take milliseconds.
func builtinsFor(q *gojq.Query) ([]*gojq.FuncDef, error) {
	all, err := parseBuiltins()
	if err != nil {
		return nil, err
	}
	isCalled := map[string]bool{"tostring": true, "tojson": true} // by interpolations and formats
	note := func(node any) {
		switch node := node.(type) {
		case *gojq.Func:
			isCalled[node.Name] = true
		case *gojq.Term:
			isCalled[formatFunction(node.Format)] = true
		case *gojq.String:
			isCalled[formatFunction(node.Format)] = true
		}
	}
	eachNode(reflect.ValueOf(q), note)
	var needed []*gojq.FuncDef
	for _, definition := range slices.Backward(all.FuncDefs) { // each calls only earlier ones
		if isCalled[definition.Name] {
			needed = append(needed, definition)
			eachNode(reflect.ValueOf(definition), note)
		}
	}
	slices.Reverse(needed)
	return needed, nil
}

// formatFunction returns the function that gojq calls for a format such as @base64.
func formatFunction(format string) string { return strings.Replace(format, "@", "_to", 1) }
