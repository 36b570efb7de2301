package check

import (
	"context"
	"path/filepath"
	"strings"

	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// Finding is a problem with a file of a log directory.
type Finding struct {
	LogDir string `json:"logDir"`
	// TopicPartition is the partition, "" for the log directory itself.
	TopicPartition string `json:"partition,omitempty"`
	// File is the file's name, "" for the partition as a whole.
	File string `json:"file"`
	// Segment is the base offset of the segment, −1 if the file belongs to none.
	Segment int64 `json:"segment"`
	// Position is in bytes from the start of the file, −1 for the whole file.
	Position int64 `json:"position"`
	// Problem says what is wrong.
	Problem string `json:"problem"`
	// Recovery says what the next start of klogfs or the broker will do about it.
	Recovery string `json:"recovery"`
	// Damage is set for what should never happen, such as lost records, or a wrong index that no crash explains.
	Damage bool `json:"damage"`
}

// Path returns the path of the file. A partition's entry in a checkpoint is in a file of the log
// directory.
func (f *Finding) Path() string {
	if f.TopicPartition == "" || strings.HasSuffix(f.File, "-offset-checkpoint") {
		return filepath.Join(f.LogDir, f.File)
	}
	return filepath.Join(f.LogDir, f.TopicPartition, f.File)
}

// Derived reports whether the file is an index or a producer snapshot, which can be rebuilt from the log.
func (f *Finding) Derived() bool {
	return f.Recovery == recoverIndex || f.Recovery == recoverByRestore || f.Recovery == recoverProducers
}

// Uncertain reports whether records may be lost, although the finding is no damage.
func (f *Finding) Uncertain() bool {
	return !f.Damage && (f.Recovery == recoverFirstSegment && f.File != layout.LogStartFile || f.Recovery == recoverGap || f.File == layout.RecoveryPointFile)
}

// Options are the options of Run. The zero value is valid.
type Options struct {
	// Disk is the file system, nil for the operating system's.
	Disk disk.FS
	// Topics selects the topics whose logs are read. Nil means all.
	Topics func(topic string) bool
	// Quick reads only the end of each segment, unless something is wrong there. That finds files that are missing or
	// too short, but not damage within them. A bucket knows the sizes of its files, so there it reads the ends only for Gaps,
	// and otherwise misses a segment that was lost before it got there.
	Quick bool
	// Gaps also reports gaps between the segments of a compacted log that are beyond the cleaner's checkpoint. These are no
	// damage: a segment may be missing there, but a cleaner can leave them, too.
	Gaps bool
	// Found is called with each finding, one at a time.
	Found func(Finding)
	// Progress is called with the number of bytes that have been checked, and the number of all
	// bytes. Several goroutines may call it at once.
	Progress func(done, total int64)
	// Checked is called once with all logs after they were read. It may read them, too, until it returns.
	Checked func([]*partition.Log)
}

// Summary says how much was checked, and how many problems were found.
type Summary struct {
	Partitions int   `json:"partitions"`
	Segments   int   `json:"segments"`
	Batches    int64 `json:"batches"`
	Records    int64 `json:"records"`
	// Bytes is the size of the logs.
	Bytes int64 `json:"bytes"`
	// Findings is the number of findings, Damage the number of those that are damage.
	Findings int `json:"findings"`
	Damage   int `json:"damage"`
}

// Run verifies log directories: each record batch, index, transaction index, producer snapshot and
// checkpoint. It only reads, and takes no lock. If a log grows meanwhile, Run checks the part that
// existed at the beginning. If another process uses a directory, Run checks damage again before it
// reports it. Run returns an error if a directory can't be read or ctx ends.
func Run(ctx context.Context, paths []string, opts Options) (Summary, error) {
	if opts.Disk == nil {
		opts.Disk = disk.OS{} //nolint:forbidigo // the default
	}
	var sum Summary
	report := func(f Finding) {
		sum.Findings++
		if f.Damage {
			sum.Damage++
		}
		if opts.Found != nil {
			opts.Found(f)
		}
	}
	dirs, err := newDirectories(opts.Disk, paths)
	if err != nil {
		return sum, err
	}
	p := &pass{disk: opts.Disk, dirs: dirs, topics: opts.Topics, quick: opts.Quick, gaps: opts.Gaps, progress: opts.Progress, checked: opts.Checked}
	suspects, err := p.run(ctx, report)
	sum.Partitions, sum.Segments = len(p.logs), p.segments
	sum.Batches, sum.Records, sum.Bytes = p.batches.Load(), p.records.Load(), p.done.Load()
	if err == nil {
		suspects, err = recheck(ctx, opts.Disk, dirs, suspects)
	}
	if err != nil {
		return sum, err
	}
	for _, f := range suspects {
		report(f)
	}
	return sum, nil
}

// What the next start does about a problem.
const (
	recoverIndex        = "the index is rebuilt from the log"
	recoverByRestore    = "no repair, but klogfs restore rebuilds the index in its copy"
	recoverFile         = "the file is ignored and rebuilt"
	recoverFromLog      = "it is rebuilt from the log"
	recoverProducers    = "the state of the producers is rebuilt from the log"
	recoverBatch        = "no repair: these offsets stay unreadable, later records are kept"
	recoverTail         = "the log is cut off here"
	recoverCut          = "the log is cut off here, after the recovery point"
	recoverSave         = recoverCut + "; klogfs saves the removed bytes in a file next to the segment"
	recoverRemove       = "it is removed"
	recoverIgnore       = "it is ignored"
	recoverEmptyLog     = "an empty log is created"
	recoverFirstSegment = "the log begins with its first segment"
	recoverGap          = "readers skip these offsets"
	recoverNoStart      = "the broker refuses to start"
	recoverNoDir        = "klogfs refuses to open the store for writing, unless all its log directories are given"
)
