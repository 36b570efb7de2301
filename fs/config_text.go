package fs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"klogfs/internal/base/usertext"
	"klogfs/logstore"
	"klogfs/logstore/config"
)

// use parses the text of a configuration, and checks or applies it. If a key or value is wrong, the error has its line.
func (h *configHandle) use(ctx context.Context, raw []byte, do func(context.Context, config.Change) error) error {
	text, err := usertext.Clean(raw)
	var values map[string]string
	if err == nil {
		values, err = parseProperties(text)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", logstore.ErrInvalidConfig, err)
	}
	change := config.Change{Values: config.Normalize(values), Replace: !h.appends || h.emptied}
	if err = do(ctx, change); errors.Is(err, logstore.ErrInvalidConfig) {
		if line := lineOfError(text, values, err); line > 0 {
			err = fmt.Errorf("line %d: %w", line, err)
		}
	}
	return err
}

// checkLines checks a text that ends with a line. If it is long, only the lines since the last check are parsed, so that
// the time grows no faster than the text.
func (h *configHandle) checkLines(ctx context.Context, text []byte) error {
	const long = 64 << 10
	from := h.checked
	h.checked = len(text)
	if len(text) > long && from < len(text) && h.use(ctx, text[from:], h.check) == nil {
		return nil
	}
	return h.use(ctx, text, h.check)
}

func (h *configHandle) check(ctx context.Context, change config.Change) error {
	return h.n.m.store.CheckConfig(ctx, h.n.of.topic, change)
}

// lineOfError returns the line of the key that an error names first, or 0. Brokers have no other way to tell.
func lineOfError(text []byte, values map[string]string, err error) int {
	message, key := err.Error(), ""
	first := len(message)
	for _, k := range slices.Backward(slices.Sorted(maps.Keys(values))) { // a key before its prefixes
		if at := strings.Index(message[:min(first+len(k), len(message), errorLineBytes)], k); at >= 0 && at < first {
			first, key = at, k
		}
	}
	if key == "" {
		return 0
	}
	return usertext.LineOfKey(text, key)
}

// parseProperties is stricter than Java, for which a key alone has an empty value. Here, that would remove the key.
func parseProperties(text []byte) (map[string]string, error) {
	number := 0
	for line := range strings.Lines(string(text)) {
		number++
		switch line = strings.TrimSpace(line); {
		case line == "" || strings.ContainsAny(line[:1], "#!"):
		case strings.ContainsAny(line[:1], "{["):
			return nil, fmt.Errorf("line %d: %.100q is not key=value; write properties, not JSON or sections", number, line)
		case !strings.Contains(line, "="):
			return nil, fmt.Errorf("line %d: %.100q is not key=value; use \"key=\" to remove a key", number, line)
		}
	}
	return usertext.ParseProperties(text)
}
