package schema

import "klogfs/batch"

// Marks has the positions in JSON where strings begin that stand for numbers or times, in ascending order. They let a search
// tell a decimal from a text that only looks like one. A marked object is a google.protobuf.Any that couldn't be unpacked.
type Marks []int

// A Marker is format.Schemas that can also tell these positions. Its methods are like AppendKey and AppendValue. If they
// append to dst, they also append positions in dst to marks.
type Marker interface {
	MarkKey(dst []byte, marks *Marks, r *batch.Record) ([]byte, error)
	MarkValue(dst []byte, marks *Marks, r *batch.Record) ([]byte, error)
}

// Mark notes that the string that is written next stands for a number or a time. The writer's own methods for decimals,
// floats and times call it.
func (w *Writer) Mark() { w.MarkAt(len(w.B)) }

// MarkAt marks a position after the last mark.
func (w *Writer) MarkAt(position int) {
	if w.Marks != nil {
		*w.Marks = append(*w.Marks, position)
	}
}

// DropFrom removes the marks of text that was taken back from a position on. m may be nil.
func (m *Marks) DropFrom(position int) {
	for m != nil && len(*m) > 0 && (*m)[len(*m)-1] >= position {
		*m = (*m)[:len(*m)-1]
	}
}
