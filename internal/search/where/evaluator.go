package where

import (
	"cmp"
	"errors"
	"time"

	"github.com/itchyny/gojq"
)

// An evaluator has what the expressions of a condition need while they test a record. It is not safe for concurrent use.
type evaluator struct {
	condition *Condition
	made      madeTexts
	facts     facts
	// withNull has the values of a comparison with null that was true for the record.
	withNull  [2]any
	budget    budget
	operators operators
	// programs has one for each expression.
	programs []program
}

// A program is an expression for gojq's machine. It calls the methods of one evaluator.
type program struct {
	// code is nil before its first use.
	code *gojq.Code
	// loop is the running code, or nil.
	loop gojq.Iter
	// tests counts the uses of the code.
	tests int
}

func newEvaluator(c *Condition) *evaluator {
	return &evaluator{
		condition: c,
		budget:    budget{shared: &c.budgets, usage: usage{origin: time.Now()}},
		programs:  make([]program, len(c.expressions)),
	}
}

type endOfTest struct{}

func isEnd(output any) bool {
	_, is := output.(endOfTest)
	return is
}

// compile returns code that tests its input again and again. The outputs of each test are followed by endOfTest. An
// input is always the same object with other fields, so one run serves many records. Starting a run takes longer than most tests.
func (e *evaluator) compile(text string) (*gojq.Code, error) {
	query, err := gojq.Parse(text)
	if err != nil {
		return nil, err
	}
	rewrite(query)
	loop, err := gojq.Parse("repeat(QUERY, $end)")
	if err != nil {
		return nil, err
	}
	loop.FuncDefs, err = builtinsFor(query)
	if err != nil {
		return nil, err
	}
	loop.Term.Func.Args[0].Left = &gojq.Query{Term: &gojq.Term{Type: gojq.TermTypeQuery, Query: query}}
	return gojq.Compile(loop, append(e.functions(), gojq.WithVariables([]string{"$end"}))...)
}

// test reports whether the expression with an index has an output that is neither false nor null.
func (e *evaluator) test(index int, record *lazyRecord) (_ bool, err error) {
	x := &e.condition.expressions[index]
	if x.direct != nil {
		if output, ok := x.direct(e, record); ok {
			return isTrue(output) && e.budget.err == nil, e.budget.err
		}
	}
	p := &e.programs[index]
	if x.hasComputedPattern && p.tests == testsPerCode {
		*p = program{}
	}
	p.tests++
	if p.code == nil {
		p.code, err = e.compile(x.text)
		if err != nil {
			return false, err
		}
	}
	return e.run(p, record.build())
}

func (e *evaluator) run(p *program, record any) (bool, error) {
	if p.loop == nil {
		p.loop = p.code.RunWithContext(&e.budget, record, endOfTest{})
	}
	var output any
	for !isTrue(output) {
		output, _ = p.loop.Next() // it has no end
	}
	if isEnd(output) {
		return false, nil
	}
	err, failed := output.(error)
	if !failed {
		e.finish(p)
		return true, nil
	}
	p.loop = nil
	if halt, ok := errors.AsType[*gojq.HaltError](err); ok && halt.ExitCode() == 0 {
		return false, nil
	}
	if failure, ok := errors.AsType[gojq.ValueError](err); ok { // its message has the whole value
		e.checkValue(failure.Value())
	}
	return false, cmp.Or(e.budget.err, err)
}

// finish moves a loop to the end of a test that has its result. If that end isn't near, it drops the loop.
func (e *evaluator) finish(p *program) {
	const mostSteps = 64
	withNull := e.withNull
	countdown := e.budget.countdown
	e.budget.countdown = mostSteps
	e.budget.isBrief = true
	next, _ := p.loop.Next()
	if !isEnd(next) {
		p.loop = nil
	}
	e.budget.countdown = countdown
	e.budget.isBrief = false
	e.budget.err = nil
	e.withNull = withNull
}

// forget drops all that refers to an input, or to values made from it.
func (e *evaluator) forget() {
	for i := range e.programs {
		e.programs[i].loop = nil
	}
	e.operators.loops = nil
	e.withNull = [2]any{}
	e.made.reset()
}

// wasWronglyStopped reports whether the last test was stopped for memory that others hold, such as lines that wait for their turn.
func (e *evaluator) wasWronglyStopped() bool {
	if !e.budget.lacksMemory {
		return false
	}
	e.budget.lacksMemory = false
	e.forget()
	return e.budget.usage.freed() < e.budget.mostMemory()/8
}

func isTrue(v any) bool {
	b, isBool := v.(bool)
	return b || !isBool && v != nil
}
