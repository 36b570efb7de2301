package backup

import (
	"path/filepath"
	"time"

	"klogfs/internal/base/usertext"
	"klogfs/internal/source/status"
	"klogfs/logstore/layout"
)

// Mirror has the files at the root of a mirror.
type Mirror struct {
	Dir string
	// File is empty if there is a FileErr.
	File    MirrorFile
	FileErr error
	// Status is nil if there is a StatusErr.
	Status    *status.Status
	StatusErr error
	// Description is empty if there is a DescriptionErr.
	Description    Description
	DescriptionErr error
}

// MirrorFile is the content of layout.MirrorFile.
type MirrorFile struct {
	layout.Mirror
	// LastMissed has when the mirror last found that it had missed offsets, by topic ID.
	LastMissed map[string]time.Time `json:"lastMissed"`
}

// ReadMirror reads the files of the mirror in a directory. Its records can be restored without any of them.
func (m Medium) ReadMirror(dir string) *Mirror {
	mirror := &Mirror{Dir: dir}
	mirror.File, mirror.FileErr = m.readMirrorFile(dir)
	mirror.Status, mirror.StatusErr = status.Read(m.Disk(), dir)
	mirror.Description, mirror.DescriptionErr = m.readDescription(dir)
	return mirror
}

func (m Medium) readMirrorFile(dir string) (f MirrorFile, _ error) {
	file, err := layout.ReadFile(m.Disk(), filepath.Join(dir, layout.MirrorFile))
	if err != nil {
		return MirrorFile{}, err
	}
	checked, err := layout.ParseMirror(file)
	if err != nil {
		return MirrorFile{}, err
	}
	if err := usertext.ParseJSON(file, &f); err != nil {
		return MirrorFile{}, err
	}
	f.Mirror = checked
	return f, nil
}

func (m Medium) readDescription(dir string) (d Description, _ error) {
	file, err := layout.ReadFile(m.Disk(), filepath.Join(dir, layout.ClusterFile))
	if err != nil {
		return Description{}, err
	}
	if err := usertext.ParseJSON(file, &d); err != nil {
		return Description{}, err
	}
	return d, nil
}
