package system

import (
	"errors"
	"os"
)

// CreateUnlinked creates a temporary file in a directory, and removes its name, so that nothing is left after a crash.
// The prefix tells its purpose to somebody who looks at the open files.
func CreateUnlinked(dir, prefix string) (*os.File, error) {
	file, err := os.CreateTemp(dir, prefix)
	if err != nil {
		return nil, err
	}
	if err := os.Remove(file.Name()); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}
