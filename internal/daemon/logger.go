package daemon

import (
	"fmt"
	"io"
	"log/slog"

	"klogfs/internal/base/usertext"
)

// NewLogger returns a logger with the level and format of --log-level and --log-format.
// The caller must call FlushLog at the end.
func NewLogger(w io.Writer, level, format string) (*slog.Logger, error) {
	var l slog.Level
	if err := l.UnmarshalText([]byte(level)); err != nil {
		return nil, fmt.Errorf("--log-level %q is not one of debug, info, warn, error", level)
	}
	opts := &slog.HandlerOptions{Level: l, ReplaceAttr: clipAttr}
	var handler slog.Handler
	switch format {
	case "text":
		handler = slog.NewTextHandler(w, opts)
	case "json":
		handler = slog.NewJSONHandler(jsonLog{w}, opts)
	default:
		return nil, fmt.Errorf("--log-format %q is not one of text, json", format)
	}
	if l > slog.LevelDebug {
		handler = newRepeatsHandler(handler)
	}
	return slog.New(handler), nil
}

// jsonLog escapes the control characters that slog leaves in JSON.
type jsonLog struct{ io.Writer }

// Write writes one message.
func (l jsonLog) Write(b []byte) (int, error) {
	_, err := l.Writer.Write(usertext.EscapeJSON(b))
	return len(b), err
}

// longestValue limits the values in the log, in bytes.
const longestValue = 2000

// clipAttr shortens a long value, so that the log doesn't grow with what users send.
func clipAttr(_ []string, a slog.Attr) slog.Attr {
	err, isError := a.Value.Any().(error)
	switch {
	case a.Key == "stack":
	case isError:
		a.Value = slog.StringValue(usertext.Clip(err.Error(), longestValue))
	case a.Value.Kind() == slog.KindString || a.Value.Kind() == slog.KindAny && len(a.Value.String()) > longestValue:
		a.Value = slog.StringValue(usertext.Clip(a.Value.String(), longestValue))
	}
	return a
}
