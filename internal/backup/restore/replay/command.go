package replay

import (
	"maps"
	"slices"
	"strings"

	"klogfs/internal/source/status"
)

// Choice is what the command of a journal says about topics.
type Choice struct {
	Topics status.Selection
	Rename map[string]string
	// rest has the backup and the other flags.
	rest []string
}

// ParseCommand reads the command of a journal: a backup, and then flags with their values, as words of a shell.
func ParseCommand(command string) Choice {
	words := shellWords(command)
	c := Choice{Rename: map[string]string{}, rest: []string{words[0]}}
	for i := 1; i+1 < len(words); i += 2 {
		value := words[i+1]
		switch words[i] {
		case "--topic":
			c.Topics.Include = append(c.Topics.Include, value)
		case "--exclude":
			c.Topics.Exclude = append(c.Topics.Exclude, value)
		case "--rename":
			old, name, _ := strings.Cut(value, "=")
			c.Rename[old] = name
		default:
			c.rest = append(c.rest, words[i], value)
		}
	}
	return c
}

// shellWords splits results of usertext.ShellWord that have spaces between them.
func shellWords(line string) (words []string) {
	var word []byte
	var quoted, escaped bool
	for _, b := range []byte(line) {
		switch {
		case escaped:
			word = append(word, b)
			escaped = false
		case b == '\'':
			quoted = !quoted
		case b == '\\' && !quoted:
			escaped = true
		case b == ' ' && !quoted:
			words = append(words, string(word))
			word = nil
		default:
			word = append(word, b)
		}
	}
	return append(words, string(word))
}

// Renamed returns Rename without the topics that aren't selected.
func (c Choice) Renamed() map[string]string {
	names := maps.Clone(c.Rename)
	maps.DeleteFunc(names, func(old, _ string) bool { return !c.Topics.Has(old) })
	return names
}

// narrows reports whether a choice differs from the first one of a move only by leaving topics out.
func (c Choice) narrows(first Choice) bool {
	if !slices.Equal(c.rest, first.rest) || !maps.Equal(c.Renamed(), Choice{Topics: c.Topics, Rename: first.Rename}.Renamed()) {
		return false
	}
	dropsExclude := slices.ContainsFunc(first.Topics.Exclude, func(pattern string) bool { return !slices.Contains(c.Topics.Exclude, pattern) })
	if len(c.Topics.Include) == 0 {
		return len(first.Topics.Include) == 0 && !dropsExclude
	}
	return !slices.ContainsFunc(c.Topics.Include, func(pattern string) bool {
		if !strings.ContainsAny(pattern, `*?[\`) {
			return c.Topics.Has(pattern) && !first.Topics.Has(pattern)
		}
		return dropsExclude || len(first.Topics.Include) > 0 && !slices.Contains(first.Topics.Include, pattern)
	})
}
