package backup

import (
	"path/filepath"
	"time"

	"klogfs/internal/backup/status"
	"klogfs/internal/base/usertext"
	"klogfs/logstore/layout"
)

// Mirror has the files at the root of a mirror.
type Mirror struct {
	Dir  string
	File MirrorFile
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

// ReadMirror reads the files of the mirror in a directory. It fails only for layout.MirrorFile.
func (m Medium) ReadMirror(dir string) (*Mirror, error) {
	file, err := layout.ReadFile(m.Disk(), filepath.Join(dir, layout.MirrorFile))
	if err != nil {
		return nil, err
	}
	mirror := &Mirror{Dir: dir}
	checked, err := layout.ParseMirror(file)
	if err != nil {
		return nil, err
	}
	if err := usertext.ParseJSON(file, &mirror.File); err != nil {
		return nil, err
	}
	mirror.File.Mirror = checked
	mirror.Status, mirror.StatusErr = status.Read(m.Disk(), dir)
	mirror.Description, mirror.DescriptionErr = m.readDescription(dir)
	return mirror, nil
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
