package avro

import (
	"bytes"

	"klogfs/internal/schema/value"
)

// A reading is one way to take a value for a union: as a branch itself, or as a tag around one.
type reading struct {
	branch int
	tagged bool
}

// A place is a value with the type that it may have.
type place struct {
	n *node
	v *value.Value
}

// A choice has the reading for a place, or the reason why no reading fits.
type choice struct {
	reading
	err       error
	ambiguous bool
}

func (b *builder) addUnion(n *node, v *value.Value) error {
	if p := b.pins.byValue[v]; p != nil {
		return b.addPinned(n, v, p)
	}
	var space [8]reading
	readings := appendReadings(space[:0], n, v)
	if last := len(readings) - 1; b.avroJSON && last > 0 && readings[last].tagged {
		readings = readings[last:]
	}
	if err := b.spend(len(n.children) / 4); err != nil {
		return err
	} else if len(readings) == 0 {
		return v.Expected(describe(n))
	} else if len(readings) == 1 {
		return b.addReading(n, v, readings[0])
	}
	// Each union tries its branches once for a value. Otherwise each level would multiply the work.
	c, known := b.choices[place{n, v}]
	if !known {
		if c = b.choose(n, v, readings); b.trials > 0 && len(v.Children) > 0 {
			b.remember(place{n, v}, c)
		}
	}
	switch {
	case b.trials > 0 && (c.err == nil || c.ambiguous): // a value that fits in two ways does fit
		return b.fatal
	case c.err != nil:
		return c.err
	}
	return b.addReading(n, v, c.reading)
}

func (b *builder) remember(p place, c choice) {
	const steps = 32 // so that maxSteps limits the memory, too
	if b.choices == nil {
		b.choices = map[place]choice{}
	}
	b.choices[p], b.steps = c, b.steps+steps
}

// appendReadings appends the readings that the outside of a value allows. If it allows no reading, but only one branch besides
// null, it appends that, because its error says most.
func appendReadings(readings []reading, n *node, v *value.Value) []reading {
	s, other := shapeOf(v), -1
	for i, branch := range n.children {
		if branch.shape()&s != 0 {
			readings = append(readings, reading{branch: i})
		} else if branch.kind != kindNull {
			other = i
		}
	}
	if v.Kind == value.Object && len(v.Children) == 1 {
		if i, ok := n.index[string(v.Children[0].Name)]; ok && n.children[i].kind != kindNull {
			readings = append(readings, reading{i, true})
		}
	}
	if len(readings) == 0 && other >= 0 && !n.isTagged() {
		return append(readings, reading{branch: other})
	}
	return readings
}

func (b *builder) addReading(n *node, v *value.Value, r reading) error {
	b.noteReading(n, v, r)
	b.addLong(int64(r.branch))
	if !r.tagged {
		return b.add(n.children[r.branch], v)
	}
	if err := b.add(n.children[r.branch], &v.Children[0]); err != nil {
		return value.InMember(string(v.Children[0].Name), err)
	}
	return nil
}

// choose tries each reading, and overwrites the slice. A reading that needs defaults counts as much as one that doesn't:
// without the fields that tell two records apart, the user may mean either.
func (b *builder) choose(n *node, v *value.Value, readings []reading) choice {
	var likeliest failure
	start, fitting := len(b.out), readings[:0]
	for _, r := range readings {
		steps := b.steps
		b.trials++
		err := b.addReading(n, v, r)
		b.trials--
		if b.out = b.out[:start]; b.fatal != nil {
			return choice{err: b.fatal}
		} else if err == nil {
			fitting = append(fitting, r)
		} else if len(fitting) == 0 {
			likeliest.consider(failure{r, err, likeness(n, v, r), b.steps - steps})
		}
		b.steps += len(v.Children) // for finding their fields
	}
	switch {
	case len(fitting) == 0:
		return choice{err: likeliest.explain(n)}
	case len(fitting) == 1:
		return choice{reading: fitting[0]}
	case arePlainNumbers(n, fitting):
		return choice{reading: firstExact(n, v, fitting)}
	}
	return choice{err: ambiguous(n, v, fitting), ambiguous: true}
}

func arePlainNumbers(n *node, readings []reading) bool {
	for _, r := range readings {
		if r.tagged || !n.children[r.branch].isPlainNumber() {
			return false
		}
	}
	return true
}

// firstExact returns the first of the readings that fit a number, but an integer would lose the sign of -0.
func firstExact(n *node, v *value.Value, readings []reading) reading {
	if v.Text[0] == '-' && len(bytes.Trim(v.Text, "-0.")) == 0 {
		for _, r := range readings {
			if n.children[r.branch].kind >= kindFloat {
				return r
			}
		}
	}
	return readings[0]
}
