package avro

import (
	"bytes"
	"encoding/json/jsontext"
	"slices"

	"klogfs/internal/schema"
	"klogfs/internal/schema/value"
)

// A mark has the name of a branch, and the position in Writer.B where its JSON begins. The paths are found afterwards,
// so that a payload without marks costs nothing.
type mark struct {
	at   int
	name string
}

// writeMarked writes a value of a union that has doubts.
func (r *renderer) writeMarked(n *node) error {
	i, start := r.long(), len(r.w.B)
	err := r.write(n.children[i])
	if d := &n.doubts[i]; d.name != "" && bytes.HasPrefix(r.w.B[start:], []byte(d.prefix)) {
		r.marks = append(r.marks, mark{start, d.name})
	}
	return err
}

// addBranches adds a branch for each mark to the writer's variant, in the order of the JSON, which begins at start.
func addBranches(w *schema.Writer, start int, marks []mark) error {
	const perBranch = len(`"":"",`)
	slices.SortFunc(marks, func(a, b mark) int { return a.at - b.at })
	s, size := pathScanner{text: w.B, at: start}, 0
	for _, m := range marks {
		if err := s.advance(m.at); err != nil {
			return err
		}
		size += perBranch + len(s.path) + len(m.name)
		if err := w.ErrAfter(size); err != nil {
			return err
		}
		w.Variant.Branches = append(w.Variant.Branches, schema.Branch{Path: value.Whole(string(s.path)), Name: m.name})
	}
	return nil
}

// A pathScanner follows the path in JSON that is valid and compact.
type pathScanner struct {
	text       []byte
	at         int
	path, name []byte
	open       []level
}

// A level is an array or object that has begun. Its own path has a size, and index counts its elements.
type level struct {
	size, index int
	isArray     bool
}

// advance moves to a position where a value begins.
func (s *pathScanner) advance(to int) (err error) {
	for ; s.at < to && err == nil; s.at++ {
		switch c := s.text[s.at]; c {
		case '[', '{':
			s.open = append(s.open, level{size: len(s.path), isArray: c == '['})
			s.nextElement()
		case ',':
			s.nextElement()
		case ']', '}':
			s.open = s.open[:len(s.open)-1]
		case '"':
			err = s.skipString()
		}
	}
	return err
}

func (s *pathScanner) nextElement() {
	l := &s.open[len(s.open)-1]
	if s.path = s.path[:l.size]; l.isArray {
		s.path = value.AppendElement(s.path, l.index)
		l.index++
	}
}

// skipString moves to the end of a string. If that is the name of a member, it extends the path.
func (s *pathScanner) skipString() (err error) {
	start := s.at
	for s.at++; s.text[s.at] != '"'; s.at++ {
		if s.text[s.at] == '\\' {
			s.at++
		}
	}
	if s.text[s.at+1] == ':' {
		s.name, err = jsontext.AppendUnquote(s.name[:0], s.text[start:s.at+1])
		s.path = value.AppendMember(s.path, string(s.name))
	}
	return err
}
