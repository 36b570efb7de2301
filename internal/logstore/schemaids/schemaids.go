// Package schemaids keeps the highest ID that a store's registry has known, outside the topic with the schemas. That topic can
// be deleted or lose its end while records still have its IDs. With another schema under such an ID, they would decode wrongly.
package schemaids

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

const (
	// File is in each log directory of a store whose registry has known a schema.
	File = "klogfs-schemas.json"
	// Version is the version of File that this code reads and writes.
	Version = 1
)

type content struct {
	Version   int   `json:"version"`
	HighestID int32 `json:"highestId"`
}

// Parse returns the ID in the text of a File.
func Parse(text []byte) (int32, error) {
	var c content
	if err := json.Unmarshal(text, &c); err != nil {
		return 0, err
	}
	if c.Version != Version {
		return 0, fmt.Errorf("it has the version %d, but this klogfs knows only %d", c.Version, Version)
	}
	return c.HighestID, nil
}

// Read returns the highest ID in some log directories, or 0.
func Read(d disk.FS, dirs []string) (highest int32, _ error) {
	for _, dir := range dirs {
		path := filepath.Join(dir, File)
		text, err := layout.ReadFile(d, path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return 0, err
		}
		id, err := Parse(text)
		if err != nil {
			return 0, fmt.Errorf("%s: %w: restore it, or delete it if the registry has never lost a schema", path, err)
		}
		highest = max(highest, id)
	}
	return highest, nil
}

// Write stores an ID durably in each log directory.
func Write(d disk.FS, dirs []string, highest int32) error {
	text, err := json.Marshal(content{Version: Version, HighestID: highest})
	if err != nil {
		return err
	}
	for _, dir := range dirs {
		if err := layout.ReplaceFile(d, filepath.Join(dir, File), append(text, '\n')); err != nil {
			return fmt.Errorf("write %s: %w", File, err)
		}
	}
	return nil
}
