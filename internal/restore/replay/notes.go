package replay

import (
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
	return layout.ReplaceFile(disk.OS{}, filepath.Join(j.Dir, name), file)
}

// ReadNote reads what SaveNote has saved. After an error, the caller must do without.
func (j *Journal) ReadNote(name string, note any) error {
	_, err := unseal(filepath.Join(j.Dir, name), note)
	return err
}
