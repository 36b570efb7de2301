package fs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"klogfs/internal/base/usertext"
	"klogfs/logstore/config"
)

// emptyList is an empty value, such as the cleanup.policy that keeps all records, as kafka-configs.sh writes it. KEY= would remove the key.
const emptyList = "[]"

// useText parses the text of a configuration, and checks or applies it. If a key or value is wrong, the error has its line.
func useText(ctx context.Context, raw []byte, do func(ctx context.Context, changes map[string]string) error) error {
	text, err := usertext.Clean(raw)
	var values map[string]string
	if err == nil {
		values, err = parseProperties(text)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", config.ErrInvalidConfig, err)
	}
	changes := config.Normalize(values)
	for key, value := range changes {
		if value == emptyList {
			changes[key] = " " // as config.WithChanges takes it
		}
	}
	if err = do(ctx, changes); errors.Is(err, config.ErrInvalidConfig) {
		if line := lineOfError(text, values, err); line > 0 {
			err = fmt.Errorf("line %d: %w", line, err)
		}
	}
	return err
}

// checkWritten checks a text whose bytes from start to end were just written. If they end a line, that finds all errors up to
// there. An unfinished line may be the last one, so it must not delete records either. But the line may also go on, so it
// is left to the close if it arrives in pieces: the first digits of a long retention are a short one.
func (h *configHandle) checkWritten(ctx context.Context, text []byte, start, end int) error {
	if text[end-1] == '\n' || text[end-1] == 0 { // a line of UTF-16 may end with a zero
		return h.checkLines(ctx, text[:end])
	}
	lineStart := bytes.LastIndexByte(text[:end], '\n') + 1
	if h.n.m.opts.AllowDelete || lineStart < start {
		return nil
	}
	if rest := bytes.IndexByte(text[end:], '\n'); rest >= 0 { // the write has replaced only the beginning of a line
		end += rest
	}
	if err := useText(ctx, text[:end], h.n.check); errors.Is(err, errNeedsAllowDelete) {
		return err
	}
	return nil // the rest of the line may mend any other error
}

// checkLines checks a text that ends with a line. If it is long, only the lines since the last check are parsed, so that
// the time grows no faster than the text.
func (h *configHandle) checkLines(ctx context.Context, text []byte) error {
	const long = 64 << 10
	from := h.checked
	h.checked = len(text)
	if len(text) > long && from < len(text) && useText(ctx, text[from:], h.n.check) == nil {
		return nil
	}
	return useText(ctx, text, h.n.check)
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
