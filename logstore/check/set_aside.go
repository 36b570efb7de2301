package check

import (
	"path/filepath"

	"klogfs/logstore/layout"
)

// isUsual reports whether a finding is about a file that the directory never has. Records that a mirror has set aside,
// because the cluster had deleted them early, have no indexes, snapshots or leader epochs.
func (d *directory) isUsual(recovery string) bool {
	rebuilt := recovery == recoverIndex || recovery == recoverByRestore || recovery == recoverProducers || recovery == recoverFromLog
	return rebuilt && d.mirror && hasFile(d.files, layout.DeletedRecordsFile)
}

// hasExactStart reports whether a log must have a segment with the log start offset of its checkpoint. What a mirror has set
// aside has no retention and no remote storage, but may begin in a gap.
func (l *logCheck) hasExactStart() bool {
	_, hasName := layout.ParseAsideName(filepath.Base(l.dir.Path))
	setAside := hasName || hasFile(l.dir.files, layout.DeletedRecordsFile)
	return l.dir.mirror && setAside && !l.EverCleaned()
}

// isBareCopy reports whether a mirror has set segments aside without saying whether they were compacted, as earlier releases did.
func (d *directory) isBareCopy() bool {
	_, hasName := layout.ParseAsideName(filepath.Base(d.Path))
	return hasName && !d.mirror && !hasFile(d.files, layout.CleanerFile)
}
