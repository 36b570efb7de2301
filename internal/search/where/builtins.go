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
	isCalled := map[string]bool{}
	note := func(node any) {
		if f, ok := node.(*gojq.Func); ok {
			isCalled[f.Name] = true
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
