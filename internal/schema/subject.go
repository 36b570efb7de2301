package schema

import (
	"fmt"
	"strings"
)

// Latest is the number by which a reference can name the latest version of a subject.
const Latest = -1

// Version identifies a version of a subject.
type Version struct {
	// Context is the name of a context without its leading dot, or "" for the default one. Each context has its own
	// subjects and assigns its own numbers as IDs.
	Context string
	Subject string
	Number  int
}

// NewVersion returns a version of a subject. The subject is in the given context, unless it is written :.context:name.
func NewVersion(context, subject string, number int) Version {
	if qualified, ok := strings.CutPrefix(subject, ":."); ok {
		context, subject, _ = strings.Cut(qualified, ":")
	}
	return Version{context, subject, number}
}

// QualifiedSubject returns the subject with its context, as a registry writes it.
func (v Version) QualifiedSubject() string {
	if v.Context == "" {
		return v.Subject
	}
	return ":." + v.Context + ":" + v.Subject
}

// NotFound returns an error that wraps ErrNotFound and names the version.
func (v Version) NotFound() error {
	return fmt.Errorf("version %d of subject %.100q %w", v.Number, v.QualifiedSubject(), ErrNotFound)
}
