package avro

import (
	"encoding/json"
	"fmt"
	"strings"

	"klogfs/internal/schema"
)

// locations knows where the parser is in the user's files, and where it has seen each name. Its methods do nothing if it is nil.
type locations struct {
	current location
	of      map[*node]location
}

// A location is the start of an object in a file.
type location struct {
	source   *schema.Source
	position int
}

// positionMember is the name of the member that withPositions adds.
const positionMember = "klogfs position"

// withPositions adds its position to each object of valid JSON, because package json forgets it.
func withPositions(text string) string {
	var b strings.Builder
	tokens := json.NewDecoder(strings.NewReader(text))
	copied := 0
	for token, err := tokens.Token(); err == nil; token, err = tokens.Token() {
		position := int(tokens.InputOffset())
		if token == json.Delim('{') && tokens.More() {
			fmt.Fprintf(&b, "%s%q:%d,", text[copied:position], positionMember, position)
			copied = position
		}
	}
	return b.String() + text[copied:]
}

func (all *locations) enter(object map[string]any) {
	if all == nil {
		return
	}
	if position, ok := integer(object[positionMember]); ok {
		all.current.position = min(max(position, 0), len(all.current.source.Text))
	}
}

func (all *locations) add(n *node) {
	if all != nil {
		all.of[n] = all.current
	}
}

// redefines reports whether an earlier definition, which may be nil, is in the current file.
func (all *locations) redefines(earlier *node) bool {
	return all != nil && all.of[earlier].source == all.current.source
}

// at returns the next location that has a string.
func (p location) at(word string) location {
	p.position += max(strings.Index(p.source.Text[p.position:], `"`+word+`"`), 0)
	return p
}

func (p location) String() string {
	return fmt.Sprintf("%s: line %d", p.source.Path, 1+strings.Count(p.source.Text[:p.position], "\n"))
}
