package where

import (
	"fmt"

	"github.com/itchyny/gojq"

	"klogfs/internal/base/usertext"
)

// A doubt is the text of a warning about a comparison. It has places for the two values.
type doubt string

const (
	numberAndString doubt = "a number with a string, which is always greater (%s and %s): " // the advice follows
	wholeAndPart    doubt = "a number or string with an array or object, which is always greater (%s and %s): name an element or a field"
	nullAndOther    doubt = `a value with null, which is always less (%s and %s): check the name of the field, or begin with "FIELD != null and"`
	wrongUnit       doubt = "milliseconds since 1970 with what looks like seconds (%s and %s): multiply the result of now or fromdate by 1000"
	decimalAndText  doubt = "a decimal with a string that is no number (%s and %s): write a number, or add tostring to compare texts"
	timeAndOther    doubt = `a time with a value that has no clear meaning as such a time (%s and %s): write that in the same form`
	missingZone     doubt = "times with and without a zone (%s and %s), and has taken the missing zone for UTC: write both in the same form"
)

// Warnings returns the likely mistakes that the records so far have shown, at most one of each kind.
func (c *Condition) Warnings() (all []error) {
	for _, warning := range []*error{c.binary.Load(), c.packed.Load(), c.warning.Load()} {
		if warning != nil {
			all = append(all, *warning)
		}
	}
	return all
}

// warn notes a doubtful comparison, if it is the first.
func (e *evaluator) warn(d doubt, l, r any) {
	if e.condition.warning.Load() != nil {
		return
	}
	warning := fmt.Errorf("--where has compared "+string(d), usertext.Escape(gojq.Preview(l)), usertext.Escape(gojq.Preview(r)))
	e.condition.warning.CompareAndSwap(nil, &warning)
}
