package cli

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/usertext"
	"klogfs/internal/source"
	"klogfs/logstore"
	"klogfs/logstore/groups"
	"klogfs/logstore/layout"
)

// How the commands that replace Kafka's scripts take, find and show the names of topics and groups.

// givenNames returns the values of a repeatable flag byte for byte. The cli library takes some texts for lists of its own.
func givenNames(c *cli.Context, flag string) (names []string) {
	for _, given := range lineOf(c).flags {
		if given.name == flag {
			names = append(names, given.value)
		}
	}
	return names
}

// nameCell returns a name for a list or a table: as it is in a pipe, and escaped on a terminal.
func nameCell(w io.Writer, name string) string {
	if w == rawOutput(w) {
		return name
	}
	return escapedCell(name)
}

// escapedCell escapes a name. One that is empty or has spaces gets quotes, so that it can't pass for another name or for several columns.
func escapedCell(name string) string {
	if name != "" && !strings.ContainsAny(name, " \"\u00a0") {
		return usertext.Escape(name)
	}
	return `"` + strings.ReplaceAll(usertext.Escape(name), `"`, `\"`) + `"`
}

// oneLineError keeps the names in an error from beginning lines of their own.
type oneLineError struct{ error }

func (e oneLineError) Error() string { return usertext.Escape(e.error.Error()) }

// Unwrap returns the error with the plain text.
func (e oneLineError) Unwrap() error { return e.error }

func inOneLine(err error) error {
	if err == nil {
		return nil
	}
	return oneLineError{err}
}

// suggestName returns the end of a message about a name that doesn't exist, or "" if no known name is similar.
func suggestName(name string, known []string) string {
	known = slices.DeleteFunc(slices.Clone(known), func(other string) bool { return other == name })
	near := nearest(name, known)
	for _, other := range known {
		if strings.EqualFold(strings.TrimSpace(other), strings.TrimSpace(name)) {
			near = other
		}
	}
	if near == "" {
		return ""
	}
	return fmt.Sprintf(": did you mean %q?", near)
}

// isMissingTopic reports whether an error says that no topic has a name, or can have it.
func isMissingTopic(err error) bool {
	return errors.Is(err, logstore.ErrUnknownTopic) || errors.Is(err, layout.ErrInvalidTopic)
}

// explainTopic adds a topic to an error about it. If the topic doesn't exist, it suggests another.
func explainTopic(c *cli.Context, s source.Source, name string, err error) error {
	switch {
	case err == nil:
		return nil
	case !isMissingTopic(err):
		return fmt.Errorf("topic %q: %w", name, err)
	case source.IsPattern(name):
		return fmt.Errorf("topic %q: %w: give a name, not a pattern", name, logstore.ErrUnknownTopic)
	}
	known, _ := s.TopicNames(c.Context) // without them, there is no suggestion
	return fmt.Errorf("topic %q: %w%s", name, logstore.ErrUnknownTopic, suggestName(name, known))
}

// errNoMatch is returned for a pattern that selects no topic.
var errNoMatch = errors.New("no topic matches")

// matchTopic returns the topics that a name or a pattern selects, sorted. It returns ErrUnknownTopic or errNoMatch for none.
func matchTopic(c *cli.Context, s source.Source, pattern string) ([]string, error) {
	if !source.IsPattern(pattern) {
		_, err := s.Topic(c.Context, pattern)
		if err != nil {
			return nil, explainTopic(c, s, pattern, err)
		}
		return []string{pattern}, nil
	}
	names, err := s.TopicNames(c.Context)
	names = slices.DeleteFunc(names, func(name string) bool { return !source.Topics{pattern}.Has(name) })
	if err != nil || len(names) > 0 {
		return names, err
	}
	if strings.Contains(pattern, ".*") { // Kafka's script takes a regular expression
		return nil, fmt.Errorf("%w %q: write * for any text, not .*", errNoMatch, pattern)
	}
	return nil, fmt.Errorf("%w %q", errNoMatch, pattern)
}

// matchTopics returns the topics that names and patterns select, sorted. A missing name is an error, unless --if-exists is given.
// A pattern without a match gets a note.
func matchTopics(c *cli.Context, s source.Source, topics source.Topics) ([]string, error) {
	var all []string
	for _, pattern := range topics {
		names, err := matchTopic(c, s, pattern)
		switch {
		case errors.Is(err, errNoMatch), c.Bool("if-exists") && isMissingTopic(err):
			note(c, "%v", err)
		case err != nil:
			return nil, err
		}
		all = append(all, names...)
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}

// explainGroup adds an action and a group to an error. If the group doesn't exist, it suggests another.
func explainGroup(c *cli.Context, s source.Source, action, name string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, groups.ErrUnknownGroup):
		return fmt.Errorf("%s group %q: %w%s", action, name, groups.ErrUnknownGroup, suggestGroup(c, s, name))
	}
	return fmt.Errorf("%s group %q: %w", action, name, err)
}

func suggestGroup(c *cli.Context, s source.Source, name string) string {
	known, _ := s.Groups(c.Context) // without them, there is no suggestion
	return suggestName(name, known)
}
