package logdir

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"klogfs/internal/base/location"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// ErrNotLogDir is returned for a directory that is neither empty nor a log directory.
var ErrNotLogDir = errors.New("not a log directory")

// LockFile is the file that a process locks while it writes to the log directory.
const LockFile = ".lock"

// A store knows a copy of raw/ by its marker file, which says so. In copies by earlier releases it doesn't, but they lack the
// lock file, which every store has. Two empty files keep that knowledge. They need no block of a full disk, and brokers and
// checks ignore their suffix.
const (
	// RestoredFile is in a copy from before it gets its lock file until its marker file has the waiting topics.
	RestoredFile = ".restored" + layout.SuffixTemp
	// WasCopyFile then takes its place. If the marker file lacks WasCopy, another copy has overwritten it.
	WasCopyFile = ".was-copy" + layout.SuffixTemp
)

// Kind tells to whom a log directory belongs.
type Kind int

const (
	// Empty means that the directory contains no log.
	Empty Kind = iota
	// Own means that klogfs created or adopted the directory. It has layout.MarkerFile.
	Own
	// Foreign means that the directory belongs to a broker.
	Foreign
	// Mirror means that the directory is a copy of a cluster. It has layout.MirrorFile.
	Mirror
)

// Identify returns the kind of a directory, or ErrNotLogDir.
func Identify(d disk.FS, path string) (Kind, error) {
	infos, err := d.List(path)
	if err != nil {
		return Empty, fmt.Errorf("open log directory: %w", err)
	}
	if slices.ContainsFunc(infos, func(i disk.Info) bool { return i.Name == layout.MirrorFile }) {
		return Mirror, nil
	}
	unknown, kind := "", Empty
	for _, info := range infos {
		switch {
		case info.Name == layout.MarkerFile && info.Kind == disk.KindFile:
			return Own, nil
		case kind == Foreign: // one log is enough, and listing thousands takes long
		case info.Name == layout.MetaPropertiesFile || HoldsLog(d, path, info):
			kind = Foreign
		case !mayBeInEmpty(info.Name):
			unknown = info.Name
		}
	}
	if parent := filepath.Dir(path); kind == Empty && HoldsLog(d, parent, disk.Info{Name: filepath.Base(path), Kind: disk.KindDir}) {
		return Empty, fmt.Errorf("%s is %w, but the directory of a partition: give %s instead", location.Show(path), ErrNotLogDir, location.Show(parent))
	}
	if kind == Empty && unknown != "" && location.IsCopy(path) {
		return Empty, fmt.Errorf("%s is %w, but a copy of a bucket's objects, which klogfs only reads: restore it, or copy it back into a bucket",
			path, ErrNotLogDir)
	}
	if kind == Empty && unknown != "" {
		return Empty, fmt.Errorf("%s is %w: it contains %q, but no %s and no topic-partition with a segment", location.Show(path), ErrNotLogDir, unknown, layout.MetaPropertiesFile)
	}
	return kind, nil
}

// inEmpty are the files that an empty log directory may contain, apart from those of the reserve. A crash while klogfs
// creates a store leaves some of them, and rm -rf DIR/* leaves the hidden ones.
var inEmpty = []string{
	"lost+found", LockFile, RestoredFile, WasCopyFile, layout.CleanShutdownFile, layout.CleanShutdownFile + layout.SuffixTemp,
	layout.MarkerFile + layout.SuffixTemp, layout.MetaPropertiesFile + layout.SuffixTemp, layout.MirrorFile + layout.SuffixTemp,
}

func mayBeInEmpty(name string) bool {
	return slices.Contains(inEmpty, name) || strings.HasPrefix(name, reservePrefix) && strings.HasSuffix(name, layout.SuffixTemp)
}

// IsUnused reports whether a directory of the machine is missing or empty.
func IsUnused(dir string) bool {
	kind, err := Identify(disk.OS{}, dir)
	return errors.Is(err, fs.ErrNotExist) || err == nil && kind == Empty
}

// HoldsLog reports whether an entry of a log directory is a partition with a segment.
func HoldsLog(d disk.FS, dir string, info disk.Info) bool {
	if _, err := layout.ParseTopicPartition(info.Name); err != nil || info.Kind != disk.KindDir {
		return false
	}
	files, err := d.List(filepath.Join(dir, info.Name))
	return err == nil && slices.ContainsFunc(files, func(f disk.Info) bool {
		_, suffix, ok := layout.ParseSegmentFile(f.Name)
		return ok && suffix == layout.SuffixLog
	})
}

// Around looks for a log directory at an absolute path and above it. The result is "" if it finds none.
func Around(path string) string {
	for dir := path; ; dir = filepath.Dir(dir) {
		if IsLogDir(dir) {
			return dir
		}
		if dir == filepath.Dir(dir) {
			return ""
		}
	}
}

// IsLogDir reports whether a directory of the machine has a file that only log directories have.
func IsLogDir(dir string) bool {
	return !location.IsBucket(dir) && slices.ContainsFunc([]string{
		layout.MetaPropertiesFile, layout.MarkerFile, layout.CleanShutdownFile, layout.RecoveryPointFile, layout.LogStartFile, layout.CleanerFile, layout.HighWatermarkFile,
	}, func(name string) bool {
		_, err := disk.OS{}.Stat(filepath.Join(dir, name))
		return err == nil
	})
}
