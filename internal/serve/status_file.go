package serve

import (
	"context"
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"klogfs/internal/base/lasting"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/base/usertext"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// StatusFile is the name of the file with the Status.
const StatusFile = "status.json"

// StatusJSON returns the content of StatusFile.
func (s *Server) StatusJSON() ([]byte, error) {
	b, err := json.MarshalIndent(s.Status(), "", "  ")
	return append(usertext.EscapeJSON(b), '\n'), err
}

// WriteStatus replaces StatusFile in a directory, which it creates if necessary. The file need not survive a crash.
func (s *Server) WriteStatus(dir string) error {
	b, err := s.StatusJSON()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	path := filepath.Join(dir, StatusFile)
	err = os.WriteFile(path+layout.SuffixTemp, b, 0o644)
	if partition.IsFull(err) { // the old file has the space, and must tell about the full disk
		return layout.WriteFile(disk.OS{}, path, b, false)
	}
	if err != nil {
		return err
	}
	return os.Rename(path+layout.SuffixTemp, path)
}

// KeepStatus calls WriteStatus every two seconds, and a last time when the context ends.
func (s *Server) KeepStatus(ctx context.Context, dir string) {
	var failures lasting.Tracker
	for ended := false; !ended; {
		ended = timelimit.Sleep(ctx, 2*time.Second) != nil
		failures.Report(s.Log, slog.LevelWarn, StatusFile+" can't be written", s.WriteStatus(dir))
	}
}
