package schema

// A Literal is JSON that is known before a payload is read, such as the name of a field.
type Literal struct {
	text string
	// start has the first bytes of text. A copy of constant size needs no call, and most texts fit.
	start [16]byte
}

// NewLiteral returns the literal for a text.
func NewLiteral(text string) Literal {
	l := Literal{text: text}
	copy(l.start[:], text)
	return l
}

// Literal is like Raw, but faster.
func (w *Writer) Literal(l *Literal) {
	if n := len(w.B); len(l.text) <= len(l.start) && cap(w.B)-n >= len(l.start) {
		*(*[16]byte)(w.B[n : n+16]) = l.start
		w.B = w.B[:n+len(l.text)]
	} else {
		w.B = append(w.B, l.text...)
	}
}
