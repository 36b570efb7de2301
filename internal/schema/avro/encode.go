package avro

import (
	"encoding/binary"
	"math"

	"klogfs/internal/schema"
	"klogfs/internal/schema/value"
)

// maxSteps limits the work for one value. Wide unions and nested defaults can multiply it.
const maxSteps = 1 << 25

// A builder encodes one value. It is reused for its memory.
type builder struct {
	out   []byte
	start int // of the payload in out
	pins  pins
	// members is a stack. It has the member for each field of the records that have begun, or nil.
	members []*value.Value
	// trials is how many unions are trying a branch. Their output is discarded.
	trials  int
	choices map[place]choice
	steps   int
	// fatal is a limit that was exceeded. It ends all trials, so that it can't decide between branches.
	fatal error

	avroJSON bool
	clues    clues

	scratch []byte
	checker schema.Writer
	variant schema.Variant
}

// release returns b to the pool, unless it has grown large.
func (b *builder) release() {
	const large = 1 << 20
	if cap(b.scratch)+cap(b.checker.B) > large || cap(b.members)+cap(b.variant.Branches)+cap(b.clues.binaries)+len(b.choices) > large/256 {
		return
	}
	clear(b.choices)
	clear(b.clues.binaries)
	empty := clues{binaries: b.clues.binaries[:0]}
	*b = builder{members: b.members, choices: b.choices, clues: empty, scratch: b.scratch, checker: b.checker, variant: b.variant}
	builders.Put(b)
}

// spend counts steps. It returns an error if they or the output exceed their limit.
func (b *builder) spend(steps int) error {
	if b.steps += steps; b.steps > maxSteps {
		b.fatal = errTooManySteps
	} else if len(b.out)-b.start > schema.MaxPayload {
		b.fatal = errTooLarge
	}
	return b.fatal
}

// add appends a value. The parser of JSON has limited its depth.
func (b *builder) add(n *node, v *value.Value) error {
	if err := b.spend(1); err != nil {
		return err
	}
	switch n.kind {
	case kindUnion:
		return b.addUnion(n, v)
	case kindRecord:
		return b.addRecord(n, v)
	case kindArray, kindMap:
		return b.addElements(n, v)
	default:
		return b.addScalar(n, v)
	}
}

// addScalar may append bytes although it returns an error.
func (b *builder) addScalar(n *node, v *value.Value) error {
	switch n.kind {
	case kindBoolean:
		truth, err := v.Bool()
		b.addBool(truth)
		return err
	case kindInt, kindLong:
		b.noteNotAvro(v.Kind != value.Number)
		i, err := toInt(n, v)
		b.addLong(i)
		return err
	case kindFloat, kindDouble:
		f, err := v.Float(floatBits(n))
		b.addFloat(n, f)
		return err
	case kindString:
		text, err := v.Chars()
		b.addBytes(text)
		return err
	case kindBytes:
		var err error
		b.scratch, err = b.appendBytes(b.scratch[:0], n, v)
		b.addBytes(b.scratch)
		return err
	case kindFixed:
		var err error
		b.out, err = b.appendBytes(b.out, n, v)
		return err
	case kindEnum:
		i, ok := n.index[string(v.Text)]
		if b.addLong(int64(i)); !ok || v.Kind != value.String {
			return v.Expected(describe(n))
		}
	default:
		if v.Kind != value.Null {
			return v.Expected("null")
		}
	}
	return nil
}

// addElements appends an array or a map as one block, as Java does.
func (b *builder) addElements(n *node, v *value.Value) error {
	isMap := n.kind == kindMap
	if isMap && v.Kind != value.Object || !isMap && v.Kind != value.Array {
		return v.Expected(describe(n))
	}
	b.beginBlock(len(v.Children))
	for i := range v.Children {
		child := &v.Children[i]
		if isMap {
			b.addBytes(child.Name)
		}
		if err := b.add(n.children[0], child); err != nil && isMap {
			return value.InMember(string(child.Name), err)
		} else if err != nil {
			return value.InElement(i, err)
		}
	}
	b.addLong(0)
	return nil
}

func (b *builder) beginBlock(count int) {
	if count > 0 {
		b.addLong(int64(count))
	}
}

func (b *builder) addLong(i int64) { b.out = binary.AppendVarint(b.out, i) }

func (b *builder) addBytes(data []byte) {
	b.addLong(int64(len(data)))
	b.out = append(b.out, data...)
}

func (b *builder) addBool(truth bool) {
	if b.out = append(b.out, 0); truth {
		b.out[len(b.out)-1] = 1
	}
}

func (b *builder) addFloat(n *node, f float64) {
	if n.kind == kindFloat {
		b.out = binary.LittleEndian.AppendUint32(b.out, math.Float32bits(float32(f)))
	} else {
		b.out = binary.LittleEndian.AppendUint64(b.out, math.Float64bits(f))
	}
}

func floatBits(n *node) int {
	if n.kind == kindFloat {
		return 32
	}
	return 64
}
