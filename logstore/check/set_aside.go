package check

import "klogfs/logstore/layout"

// isUsual reports whether a finding is about a file that the directory never has. Records that a mirror has set aside,
// because the cluster had deleted them early, have no indexes, snapshots or leader epochs.
func (d *directory) isUsual(recovery string) bool {
	rebuilt := recovery == recoverIndex || recovery == recoverByRestore || recovery == recoverProducers || recovery == recoverFromLog
	return rebuilt && d.mirror && hasFile(d.files, layout.DeletedRecordsFile)
}
