package usertext

import (
	"errors"
	"strings"

	"github.com/magiconair/properties"
)

// ParseProperties parses a clean text in the format of Java's properties. Like Kafka, it ignores spaces around a value.
// Its error doesn't quote the text, which may contain a password.
func ParseProperties(text []byte) (map[string]string, error) { return parse(text, properties.UTF8) }

// ParseLatin1Properties is like ParseProperties, but takes each byte for a character, as Kafka's clients do.
func ParseLatin1Properties(text []byte) (map[string]string, error) {
	return parse(text, properties.ISO_8859_1)
}

func parse(text []byte, encoding properties.Encoding) (map[string]string, error) {
	loader := properties.Loader{Encoding: encoding, DisableExpansion: true}
	loaded, err := loader.LoadBytes(append(text[:len(text):len(text)], '\n'))
	if err != nil {
		return nil, errors.New(`not a valid properties file: use key=value lines, and write a backslash as \\`)
	}
	values := loaded.Map()
	for key, value := range values {
		values[key] = strings.TrimSpace(value)
	}
	return values, nil
}

// LineOfKey returns the number of the line that sets a property, or 0 if it doesn't find one.
func LineOfKey(text []byte, key string) (found int) {
	number := 0
	for line := range strings.Lines(string(text)) {
		number++
		if rest, ok := strings.CutPrefix(strings.TrimSpace(line), key); ok && (rest == "" || strings.ContainsAny(rest[:1], "=: \t")) {
			found = number // the last one counts
		}
	}
	return found
}

// SplitList splits a list at its commas. It omits empty elements.
func SplitList(s string) []string {
	var all []string
	for _, element := range strings.Split(s, ",") {
		if element = strings.TrimSpace(element); element != "" {
			all = append(all, element)
		}
	}
	return all
}
