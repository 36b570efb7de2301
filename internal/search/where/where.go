// Package where selects records with expressions in jq's language.
//
//	where.go   compiles expressions, and runs them with gojq
//	shape.go   finds the parts of a record that an expression can see
//	input.go   builds these parts; json.go does that for a key or value
//	direct.go  runs simple expressions without gojq's virtual machine, which is slower
//	errors.go  explains mistakes
package where

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/itchyny/gojq"

	"klogfs/batch"
	"klogfs/internal/base/lateinit"
	"klogfs/logstore/format"
)

// A Condition is one or more expressions that must all hold. It is safe for concurrent use.
type Condition struct {
	expressions []expression
	// record has what any of them can see.
	record shape
	// isMixed is set after a string with a number was compared with a number.
	isMixed atomic.Bool
}

// Warning returns a likely mistake that the records so far have shown, or nil.
func (c *Condition) Warning() error {
	if c.isMixed.Load() {
		return errors.New("--where has compared a number with a string, which is always greater: add tonumber for a decimal, or tostring for a key of digits")
	}
	return nil
}

type expression struct {
	code *gojq.Code
	// direct may be nil.
	direct direct
	// loop is the running code, or nil. Only the expressions of a Matcher have it.
	loop gojq.Iter
}

// Compile returns the condition that all expressions hold. They can't read files, other inputs or the environment.
func Compile(expressions ...string) (*Condition, error) {
	lateinit.JQ()
	c := new(Condition)
	for _, text := range expressions {
		if strings.TrimSpace(text) == "" {
			return nil, errors.New("the expression is empty: write a condition such as '.value.qty > 3'")
		}
		query, err := gojq.Parse(text)
		if err != nil {
			return nil, explainSyntax(text, err)
		}
		code, err := compileLoop(query)
		if err != nil {
			return nil, explainCompile(text, err)
		}
		c.record.follow(query)
		if err := findSlip(text, query, &c.record); err != nil {
			return nil, err
		}
		c.expressions = append(c.expressions, expression{code: code, direct: c.directCondition(query)})
	}
	return c, nil
}

type endOfTest struct{}

func isEnd(output any) bool {
	_, is := output.(endOfTest)
	return is
}

// compileLoop returns code that tests its input again and again. The outputs of each test are followed by endOfTest. An
// input is always the same object with other fields, so one run serves many records. Starting a run takes longer than most tests.
func compileLoop(q *gojq.Query) (*gojq.Code, error) {
	if _, err := gojq.Compile(q); err != nil { // the loop would hide imports
		return nil, err
	}
	loop, err := gojq.Parse("repeat(QUERY, $end)")
	if err != nil {
		return nil, err
	}
	loop.Term.Func.Args[0].Left = &gojq.Query{Term: &gojq.Term{Type: gojq.TermTypeQuery, Query: q}}
	return gojq.Compile(loop, gojq.WithVariables([]string{"$end"}))
}

// A Matcher applies a condition to the records of one partition. It is not safe for concurrent use.
type Matcher struct {
	expressions []expression
	input       input
}

// Matcher returns a matcher that decodes records with the schemas of a formatter.
func (c *Condition) Matcher(f *format.Formatter) *Matcher {
	return &Matcher{slices.Clone(c.expressions), newInput(&c.record, f)}
}

// Match reports whether each expression has an output that is neither false nor null. It returns an error if an expression
// fails before that, if it needs a key or value that can't be decoded, or if the context ends while it runs. All calls
// must have the same context.
func (m *Matcher) Match(ctx context.Context, r *batch.Record) (bool, error) {
	record, err := m.input.build(r)
	if err != nil {
		return false, err
	}
	for i := range m.expressions {
		if holds, err := m.expressions[i].holds(ctx, record); !holds {
			return false, err
		}
	}
	return true, nil
}

func (e *expression) holds(ctx context.Context, record any) (bool, error) {
	if e.direct != nil {
		if output, ok := e.direct(record); ok {
			return isTrue(output), nil
		}
	}
	if e.loop == nil {
		e.loop = e.code.RunWithContext(ctx, record, endOfTest{})
	}
	var output any
	for !isTrue(output) {
		output, _ = e.loop.Next() // it has no end
	}
	if isEnd(output) {
		return false, nil
	}
	err, failed := output.(error)
	if !failed {
		if next, _ := e.loop.Next(); !isEnd(next) { // it is in the middle of a test
			e.loop = nil
		}
		return true, nil
	}
	e.loop = nil
	if halt, ok := errors.AsType[*gojq.HaltError](err); ok && halt.ExitCode() == 0 {
		return false, nil
	}
	return false, err
}

func isTrue(v any) bool {
	b, isBool := v.(bool)
	return b || !isBool && v != nil
}
