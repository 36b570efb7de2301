package layout

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"klogfs/logstore/disk"
)

// A store keeps the highest ID that its registry has known outside the topic with the schemas. That topic can be deleted or
// lose its end while records still have its IDs. With another schema under such an ID, they would decode wrongly.

const (
	// SchemaIDsFile is in each log directory of a store whose registry has known a schema.
	SchemaIDsFile = "klogfs-schemas.json"
	// SchemaIDsVersion is the version of SchemaIDsFile that this code reads and writes.
	SchemaIDsVersion = 1
)

type schemaIDs struct {
	Version   int   `json:"version"`
	HighestID int32 `json:"highestId"`
}

// ParseHighestSchemaID returns the ID in the text of a SchemaIDsFile.
func ParseHighestSchemaID(text []byte) (int32, error) {
	var c schemaIDs
	if err := json.Unmarshal(text, &c); err != nil {
		return 0, err
	}
	if c.Version != SchemaIDsVersion {
		return 0, fmt.Errorf("it has the version %d, but this klogfs knows only %d", c.Version, SchemaIDsVersion)
	}
	return c.HighestID, nil
}

// ReadHighestSchemaID returns the highest ID in some log directories, or 0.
func ReadHighestSchemaID(d disk.FS, dirs []string) (highest int32, _ error) {
	for _, dir := range dirs {
		path := filepath.Join(dir, SchemaIDsFile)
		text, err := ReadFile(d, path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return 0, err
		}
		id, err := ParseHighestSchemaID(text)
		if err != nil {
			return 0, fmt.Errorf("%s: %w: restore it, or delete it if the registry has never lost a schema", path, err)
		}
		highest = max(highest, id)
	}
	return highest, nil
}

// WriteHighestSchemaID stores an ID durably in each log directory.
func WriteHighestSchemaID(d disk.FS, dirs []string, highest int32) error {
	text, err := json.Marshal(schemaIDs{Version: SchemaIDsVersion, HighestID: highest})
	if err != nil {
		return err
	}
	for _, dir := range dirs {
		if err := ReplaceFile(d, filepath.Join(dir, SchemaIDsFile), append(text, '\n')); err != nil {
			return fmt.Errorf("write %s: %w", SchemaIDsFile, err)
		}
	}
	return nil
}
