package registry

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"

	"klogfs/internal/schema"
	"klogfs/logstore"
)

// InMount returns a finder that asks a mount.
func InMount(point string) Finder {
	return func(_ context.Context, id schema.ID, tp logstore.TopicPartition) (*schema.Schema, error) {
		var file schema.File
		text, err := os.ReadFile(filepath.Join(point, tp.String(), schema.Dir, id.String()))
		if err == nil {
			err = json.Unmarshal(text, &file)
		}
		if err == nil && file.Schema == nil {
			err = errors.New(file.Error)
		} else if err == nil {
			file.Key = file.ForKeys
		}
		return file.Schema, err
	}
}
