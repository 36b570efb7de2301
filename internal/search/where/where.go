// Package where selects records with expressions in jq's language.
//
// It differs from jq in two ways. A decoder shows decimals and times as strings. These made texts stay strings, but they are
// compared and calculated with by their meaning. And the operators < and > compare any two times with zones as times.
//
//	where.go       compiles expressions; errors.go explains mistakes
//	shape.go       finds the parts of a record that an expression can see
//	input.go       builds these parts; json.go does that for a key or value, and lazy.go only on demand
//	direct.go      runs simple expressions without gojq's virtual machine, which is slower
//	evaluator.go   runs the others; rewrite*.go, builtins.go, wrappers.go and functions.go make them call our own operations
//	patterns.go    limits the regular expressions that gojq keeps
//	made.go        knows the made texts; number.go, time.go and duration.go read them
//	compare.go     compares values, also for arrays.go; warnings.go and advice.go have the doubtful cases
//	blind.go       warns of data that an expression can't look into
//	arithmetic.go  calculates, and round.go rounds; operators.go leaves the ordinary cases to gojq
//	budget.go      stops an expression that doesn't end; usage.go measures it, and endless.go stops the others
//	sizes.go       stops it before it makes a huge value in one step
package where

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/itchyny/gojq"

	"klogfs/batch"
	"klogfs/logstore/format"
)

// A Condition is one or more expressions that must all hold. It is safe for concurrent use.
type Condition struct {
	expressions []expression
	// record has what any of them can see.
	record shape
	// These are the first warnings: of a doubtful comparison, of binary data, and of a packed message.
	warning, binary, packed atomic.Pointer[error]
	budgets                 sharedBudget
	// idle has the evaluators of released matchers, because each compiles its own code.
	idle sync.Pool
}

type expression struct {
	text string
	// direct may be nil.
	direct             direct
	hasComputedPattern bool
}

// Compile returns the condition that all expressions hold. They can't read files, other inputs or the environment.
func Compile(expressions ...string) (*Condition, error) {
	c := &Condition{budgets: sharedBudget{steps: leastSteps, time: leastTime}}
	for _, text := range expressions {
		if strings.TrimSpace(text) == "" {
			return nil, errors.New("the expression is empty: write a condition such as '.value.qty > 3'")
		}
		query, err := gojq.Parse(text)
		if err != nil {
			return nil, explainSyntax(text, err)
		}
		if _, err := gojq.Compile(query); err != nil { // this also keeps it from imports and from our own functions
			return nil, explainCompile(text, err)
		}
		c.record.follow(query)
		if err := findSlip(text, query, &c.record); err != nil {
			return nil, err
		}
		c.expressions = append(c.expressions, expression{text: text, direct: directCondition(query), hasComputedPattern: hasComputedPattern(query)})
	}
	return c, nil
}

// A Matcher applies a condition to the records of one partition. It is not safe for concurrent use.
type Matcher struct {
	evaluator *evaluator
	input     input
}

// Matcher returns a matcher that decodes records with the schemas of a formatter. The caller should release it.
func (c *Condition) Matcher(f *format.Formatter) *Matcher {
	e, ok := c.idle.Get().(*evaluator)
	if !ok {
		e = newEvaluator(c)
	}
	return &Matcher{e, newInput(c, f, &e.made)}
}

// Release makes the next matcher of the condition start faster. The caller must not use m afterwards.
func (m *Matcher) Release() {
	m.evaluator.forget()
	m.evaluator.condition.idle.Put(m.evaluator)
}

// Match reports whether each expression has an output that is neither false nor null. It returns an error if an expression
// fails before that, if it needs a key or value that can't be decoded, if the context ends while it runs, or ErrEndless.
// That error names a record, which may be one of another matcher.
func (m *Matcher) Match(ctx context.Context, r *batch.Record) (bool, error) {
	const mostTries = 8 // other goroutines have their own limits, so they can't be the cause for long
	for try := 1; ; try++ {
		matches, err := m.match(ctx, r)
		switch {
		case err == nil:
			return matches, nil
		case !errors.Is(err, ErrEndless):
			return false, err
		case try == mostTries || !m.evaluator.wasWronglyStopped():
			return false, m.evaluator.condition.budgets.end(fmt.Errorf("%s at offset %d: %w", m.input.format.TopicPartition, r.Offset, err))
		}
	}
}

func (m *Matcher) match(ctx context.Context, r *batch.Record) (bool, error) {
	record, err := m.input.build(r)
	if err != nil {
		return false, err
	}
	m.evaluator.facts = m.input.facts
	m.evaluator.withNull = [2]any{}
	m.evaluator.budget.begin(ctx, m.input.size)
	for i := range m.evaluator.programs {
		if holds, err := m.evaluator.test(i, record); !holds {
			return false, err
		}
	}
	m.evaluator.warnOfNull()
	return true, nil
}
