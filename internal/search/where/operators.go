package where

import "github.com/itchyny/gojq"

// operators applies gojq's own arithmetic, which only a query can reach. Each operator has a loop that reads its operands from
// the same array again and again, because starting a run takes longer than the operation.
type operators struct {
	operands [2]any
	loops    map[gojq.Operator]gojq.Iter
}

// apply returns the result or an error.
func (o *operators) apply(op gojq.Operator, l, r any) any {
	if left, ok := l.(string); ok && op == gojq.OpAdd && isString(r) {
		return left + r.(string)
	}
	loop, err := o.loop(op)
	if err != nil {
		return err
	}
	o.operands = [2]any{l, r}
	result, _ := loop.Next() // it has no end
	if _, failed := result.(error); failed {
		delete(o.loops, op)
	}
	o.operands = [2]any{}
	return result
}

func (o *operators) loop(op gojq.Operator) (gojq.Iter, error) {
	if loop := o.loops[op]; loop != nil {
		return loop, nil
	}
	query, err := gojq.Parse("repeat(.[0] " + op.String() + " .[1])")
	if err != nil {
		return nil, err
	}
	if o.loops == nil {
		o.loops = map[gojq.Operator]gojq.Iter{}
	}
	o.loops[op] = query.Run(o.operands[:])
	return o.loops[op], nil
}
