package logstore

import (
	"sync/atomic"

	"klogfs/internal/kafka/naming"
	"klogfs/logstore/clean"
	"klogfs/logstore/keys"
	"klogfs/logstore/logdir"
	"klogfs/logstore/partition"
	"klogfs/logstore/produce"
	"klogfs/logstore/view"
)

// Partition is one partition of a topic. All methods may be called by several goroutines at once.
//
// Besides the methods that are listed here, it has those of produce.Producer, such as Append, those of partition.Log, such as
// Records, and those of view.Views (records as text) and clean.Compactor. Only the store may open, close and drop the log.
type Partition struct {
	*partition.Log
	*view.Views
	*produce.Producer
	*clean.Compactor
	keys atomic.Pointer[keys.Follower] // nil until keys are looked up
	// resident is nil until somebody asks for it.
	resident atomic.Pointer[resident]

	// listedEnd is one more than the end of the log when RawFiles last listed its files, 0 if it never did.
	listedEnd atomic.Int64
	// listedHashes has the segmentHashes of that listing.
	listedHashes atomic.Value

	// inode and topicID show whether a broker has created the partition again since its log directory was
	// last listed: the inode number of the partition's directory, and the ID of its topic.
	inode   uint64
	topicID string
	// confirmed is when Store.confirm last looked at that directory. Store.refreshing guards it.
	confirmed logdir.Listing
}

func newPartition(store *Store, tp naming.TopicPartition, d *logdir.Dir) *Partition {
	views := view.New(store.views, func(o partition.Observer) *partition.Log { return partition.New(store.logs, tp, d, o) })
	return &Partition{
		Log: views.Log, Views: views, Producer: produce.New(views.Log), Compactor: store.cleaner.Compactor(views.Log),
	}
}

// wasRecreated reports whether a broker has deleted the partition and created another one with the same
// name. inode is the inode number that its directory has now.
func (p *Partition) wasRecreated(inode uint64) bool {
	if p.inode == inode || p.Dir.Renumbered() {
		return false
	}
	p.inode = inode
	return p.TopicID() != p.topicID
}

// close saves the text indexes of the log and closes it.
func (p *Partition) close() error {
	_ = p.SaveTexts() // the text can be measured again
	return p.Close()
}

// Status describes the current state of the partition.
func (p *Partition) Status() partition.Status {
	st := p.Log.Status()
	st.Refused = p.Refused()
	if err := p.Uncleanable(); err != nil {
		st.Uncleanable = err.Error()
	}
	return st
}
