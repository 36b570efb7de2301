package replay

import (
	"os"
	"path/filepath"

	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// SaveNote saves what spares the next round some work, in a file of the restore's directory.
func (j *Journal) SaveNote(name string, note any) error {
	file, err := seal(note)
	if err != nil {
		return err
	}
	_, err = j.saveFile(name, file)
	return err
}

// saveFile replaces a file of the restore's directory, and returns its path. Without content, it only removes that of an earlier run.
func (j *Journal) saveFile(name string, content []byte) (string, error) {
	path := filepath.Join(j.Dir, name)
	if len(content) == 0 {
		return "", layout.IgnoreMissing(os.Remove(path))
	}
	return path, layout.ReplaceFile(disk.OS{}, path, content)
}

// ReadNote reads what SaveNote has saved. After an error, the caller must do without.
func (j *Journal) ReadNote(name string, note any) error {
	_, err := unseal(filepath.Join(j.Dir, name), note)
	return err
}
