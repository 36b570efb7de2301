package registry

import (
	"errors"
	"fmt"
	"math"

	"klogfs/internal/schema"
	"klogfs/internal/schema/serde"
	"klogfs/internal/schema/value"
)

// A Choice says how a key or value is encoded. records.jsonl has it in the fields "keySchema" and "valueSchema", which this
// file writes and parses. The zero value stands for the latest version of the topic's own subject.
type Choice struct {
	// At most one of these is set.
	ID      schema.ID
	Subject string
	simple  serde.Type
	// file only tells that the schema was from a file. The user must name it again, because a line can't be trusted with a path.
	file string

	schema.Variant
	window serde.Window
}

// ParseChoice returns the choice of an ID, a GUID, or else a subject.
func ParseChoice(name, message string) Choice {
	c := Choice{Variant: schema.Variant{Message: message}}
	if id, ok := schema.ParseID(name); ok {
		c.ID = id
	} else {
		c.Subject = name
	}
	return c
}

func (c *Choice) hasSchema() bool { return c.ID != (schema.ID{}) || c.Subject != "" }

// parse sets the fields of a JSON object.
func (c *Choice) parse(v *value.Value) (err error) {
	if v.Kind != value.Object {
		return v.Expected(`an object such as {"id":1} or {"subject":"orders-value"}`)
	}
	for i := range v.Children {
		if err := c.parseMember(&v.Children[i]); err != nil {
			return value.InMember(string(v.Children[i].Name), err)
		}
	}
	if c.ID != (schema.ID{}) && c.Subject != "" || c.hasSchema() && c.simple != "" {
		return errors.New(`give only one of "id", "subject" and "type"`)
	}
	if c.file != "" && (c.hasSchema() || c.simple != "") {
		return errors.New(`remove "file" to give "id", "subject" or "type"`)
	}
	return nil
}

func (c *Choice) parseMember(v *value.Value) error {
	var ok bool
	switch name := string(v.Name); {
	case v.Kind == value.Null:
	case name == "id":
		if c.ID, ok = schema.ParseID(string(v.Text)); !ok {
			return v.Expected(fmt.Sprintf("an ID from 1 to %d, or a GUID", math.MaxInt32))
		}
	case name == "branches":
		return c.parseBranches(v)
	case name == "encoding" && v.Is("avro-json"):
		c.AvroJSON = true
	case name == "encoding":
		return v.Expected(`"avro-json"`)
	case name != "subject" && name != "file" && name != "message" && name != "type" && name != "window":
		return errors.New("unknown field; fields are id, subject, file, message, branches, encoding, type and window")
	case v.Kind != value.String:
		return v.Expected("a string")
	case name == "subject":
		c.Subject = string(v.Text)
	case name == "file":
		c.file = string(v.Text)
	case name == "message":
		c.Message = string(v.Text)
	case name == "type":
		c.simple = serde.Type(v.Text)
	default:
		c.window = serde.Window(v.Text)
	}
	return nil
}

func (c *Choice) parseBranches(v *value.Value) error {
	const shape = `an object such as {".event":"Opened"}`
	if v.Kind != value.Object {
		return v.Expected(shape)
	}
	for _, branch := range v.Children {
		if branch.Kind != value.String {
			return value.InMember(string(branch.Name), branch.Expected("the name of a branch"))
		}
		c.Branches = append(c.Branches, schema.Branch{Path: string(branch.Name), Name: string(branch.Text)})
	}
	return nil
}

// appendChoice appends the members for a decoded payload, each before a comma.
func appendChoice(dst []byte, a *answer, v *schema.Variant) []byte {
	w := schema.Writer{B: dst}
	switch {
	case a.schema.File != "":
		w.Raw(`"file":`)
		w.String(a.schema.File)
	case a.id.Number > 0 && !a.id.Global:
		w.Raw(`"id":`)
		w.Raw(a.name)
	default:
		w.Raw(`"id":`)
		w.String(a.name)
	}
	if v.Message != "" {
		w.Raw(`,"message":`)
		w.String(v.Message)
	}
	before := `,"branches":{`
	for _, b := range v.Branches {
		w.Raw(before)
		w.String(b.Path)
		w.Raw(":")
		w.String(b.Name)
		before = ","
	}
	if len(v.Branches) > 0 {
		w.Raw("}")
	}
	return append(w.B, ',')
}

// beginAbout begins the object that describes a field, and returns its position.
func (f *field) beginAbout() (start int) {
	if f.about != nil {
		start, *f.about = len(*f.about), append(*f.about, '{')
	}
	return start
}

// describe adds a member. Its name and its value need no escapes.
func (f *field) describe(name, word string) {
	if f.about != nil {
		*f.about = append(*f.about, `"`+name+`":"`+word+`",`...)
	}
}

// endAbout ends the object, or removes it if it is empty.
func (f *field) endAbout(start int) {
	switch {
	case f.about == nil:
	case len(*f.about) == start+len("{"):
		*f.about = (*f.about)[:start]
	default:
		(*f.about)[len(*f.about)-1] = '}'
	}
}
