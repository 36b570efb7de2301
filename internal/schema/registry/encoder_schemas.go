package registry

import (
	"cmp"
	"errors"
	"fmt"

	"klogfs/internal/schema"
	"klogfs/internal/schema/avro"
	"klogfs/internal/schema/jsonschema"
	"klogfs/internal/schema/protobuf"
	"klogfs/logstore/format"
)

// schemaName is what a Choice says about the schema of a side.
type schemaName struct {
	side    *side
	id      schema.ID
	subject string
}

// find returns the schema for a key or value. If the topic has none for its keys, it returns nil for one that may be plain.
func (e *Encoder) find(s *side, c *Choice, mayBePlain bool) (*answer, error) {
	if file := e.fileOf(s); file != nil && !c.hasSchema() {
		return file, nil
	}
	if c.file != "" {
		return nil, c.lacksFile(s, e.tp.Topic)
	}
	name := schemaName{s, c.ID, c.Subject}
	mayLack := s == keySide && !c.hasSchema() && mayBePlain
	if known, ok := e.schemas.Load(name); ok && (known.(*answer) != nil || mayLack) {
		return known.(*answer), nil
	}
	a, err := e.await(func() (*answer, error) { return e.lookUp(name, mayLack) })
	if err != nil {
		return nil, fmt.Errorf("%w: %w", format.ErrNoSchema, err)
	}
	if known, _ := e.schemas.LoadOrStore(name, a); known.(*answer) != nil { // another goroutine may have seen another version
		return known.(*answer), nil
	}
	e.schemas.Store(name, a)
	return a, nil
}

func (e *Encoder) lookUp(name schemaName, mayLack bool) (*answer, error) {
	id := name.id
	if id == (schema.ID{}) {
		number, err := e.latest(name, mayLack)
		if number == 0 {
			return nil, err
		}
		id.Number = number
	}
	s, err := e.r.findFor(id, e.tp, name.side == keySide)
	s, err = e.r.shown.only(e.r.ctx, id, e.tp, s, err)
	a := newAnswer(id, s, err)
	if a.err != nil && name.id == id && !errors.Is(a.err, format.ErrUnavailable) {
		return nil, fmt.Errorf("%w; if the ID is from another registry, name a subject with --%s-schema, or remove it from decoded.%s", a.err, name.side.name, name.side.about)
	}
	return a, a.err
}

// latest returns the ID of the latest version of a subject. It returns 0 and no error for one that may be missing, and is.
func (e *Encoder) latest(name schemaName, mayLack bool) (int32, error) {
	subject := cmp.Or(name.subject, e.tp.Topic+"-"+name.side.name)
	asked := subject
	if _, ok := schema.OwnerOf(name.subject, e.tp.Topic); ok { // no association overrides the user's choice
		asked = schema.Verbatim + subject
	}
	switch found, err := e.r.Latest(asked, e.tp); {
	case err != nil:
		return 0, fmt.Errorf("subject %.100q: %w", subject, err)
	case found.ID == 0 && mayLack:
		return 0, nil
	case found.NoRegistry != "":
		return 0, noSubjectError(fmt.Sprintf("subject %.100q: %s; for a schema in a file, give --decode", subject, found.NoRegistry))
	case found.ID == 0:
		return 0, missingSubject(subject, name.side, found.Candidates)
	case found.NotForKeys && name.side == keySide, found.NotForValues && name.side == valueSide:
		return 0, fmt.Errorf("subject %.100q: %w", subject, misread(found.ID, e.tp))
	default:
		return found.ID, nil
	}
}

// A noSubjectError says that a subject is known to be missing.
type noSubjectError string

func (e noSubjectError) Error() string { return string(e) }

func missingSubject(subject string, s *side, candidates []string) error {
	text := fmt.Sprintf("the registry has no subject %.100q; register it, name another one with --%s-schema or in decoded.%s, or write the %[2]s as plain text",
		subject, s.name, s.about)
	before := "; it has "
	for _, name := range candidates {
		text, before = text+fmt.Sprintf("%s%.100q", before, name), ", "
	}
	return noSubjectError(text)
}

func compileEncoder(s *schema.Schema) (schema.Encoder, error) {
	switch {
	case s.Encrypted:
		return nil, errors.New("its rules demand encryption, which klogfs doesn't do; use a serializer that has the keys")
	case s.Type == schema.Avro:
		return avro.CompileEncoder(s)
	case s.Type == schema.Protobuf:
		return protobuf.CompileEncoder(s)
	case s.Type == schema.JSON:
		return jsonschema.CompileEncoder(s)
	}
	return nil, fmt.Errorf("its type %.40q is unknown", s.Type)
}
