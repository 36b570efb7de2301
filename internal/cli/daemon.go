package cli

import (
	"io"
	"log/slog"

	"klogfs/internal/daemon"
)

// newLogger returns a logger for --log-level and --log-format. The caller must call daemon.FlushLog at the end.
func newLogger(w io.Writer, level, format string) (*slog.Logger, error) {
	log, err := daemon.NewLogger(w, level, format)
	if err != nil {
		return nil, usage("%v", err)
	}
	return log, nil
}

// startDaemon runs a mount command in the background.
func startDaemon(args []string, stderr, success io.Writer) error {
	code, err := daemon.Start(args, stderr, success)
	if code != 0 {
		return &reportedError{code}
	}
	return err
}
