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

// saveFile replaces a file of the restore's directory, and returns its path.
func (j *Journal) saveFile(name string, content []byte) (string, error) {
	path := filepath.Join(j.Dir, name)
	return path, layout.ReplaceFile(disk.OS{}, path, content)
}

func (j *Journal) removeFile(name string) error {
	return layout.IgnoreMissing(os.Remove(filepath.Join(j.Dir, name)))
}

// ReadNote reads what SaveNote has saved. After an error, the caller must do without.
func (j *Journal) ReadNote(name string, note any) error {
	_, err := unseal(filepath.Join(j.Dir, name), note)
	return err
}
