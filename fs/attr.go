package fs

import (
	"syscall"
	"time"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/kernel"
	"klogfs/internal/base/fingerprint"
)

// kind is the kind of a node. Together with a partition and a number it makes an inode number
// that is unique in the mount.
type kind uint64

const (
	kindRoot kind = iota
	kindReadme
	kindRootStatus
	kindMetrics
	kindPartition
	kindWrite
	kindValues
	kindJSONL
	kindTSV
	kindOffsets
	kindRecord
	kindRecordJSON
	kindRecordKey
	kindEarliest
	kindLatest
	kindTimes
	kindTime
	kindSegments
	kindPartitionStatus
	kindRaw
	kindRawRootFile
	kindRawPartition
	kindRawGrowing
	kindRawSealed
	kindTopics
	kindTopic
	kindTopicPartition
	kindTopicConfig
	kindTopicStatus
	kindGroups
	kindGroup
	kindCommitted
	kindCommittedOffset
	kindCommittedLag
	kindUnreadValues
	kindUnreadJSONL
	kindWriteBatch
	kindKeys
	kindKey
	kindTopicWrite
	kindTopicWriteTSV
	kindTopicWriteJSONL
	kindTopicWriteBlob
	kindWriteTSV
	kindWriteJSONL
	kindWriteBlob
	kindLogStart
	kindControl
	kindRange
	kindFollow
	kindFollowJSONL
	kindSizes
	kindSample
	kindNewest
	kindEnds
	kindFetch
	kindDecoded
	kindUnreadDecoded
	kindFollowDecoded
	kindSchemas
	kindSchema
	kindErrors
	kindTopicRequest
	kindWriteDecoded
	kindTopicWriteDecoded
	kindFetchOne
	kindStableEnd
	kindRows
	kindUnreadRows
	kindFollowRows
)

// inode returns the identity of a node: the inode number that stat shows, and a generation. The
// generation distinguishes nodes whose partition and number don't fit into the inode number.
func inode(mode uint32, partition uint32, k kind, n int64) gofs.StableAttr {
	const numberBits, kindBits = 40, 6
	const partitionBits = 63 - numberBits - kindBits
	if k > kindTopicRequest { // no bits are left for the later kinds, which have no numbers of their own
		k, n = kindTopicRequest, int64(k)
	}
	u := uint64(n)
	ino := uint64(partition)<<(numberBits+kindBits)&(1<<63-1) | uint64(k)<<numberBits | u&(1<<numberBits-1)
	gen := u>>numberBits<<16 | uint64(partition)>>partitionBits
	return gofs.StableAttr{Mode: mode, Ino: ino + 2, Gen: gen + 1}
}

// namedInode returns the identity of a node that is distinguished by names.
func namedInode(mode, partition uint32, k kind, names ...string) gofs.StableAttr {
	return inode(mode, partition, k, int64(fingerprint.OfNames(names...)))
}

// How long the kernel may cache names and attributes. The size of a growing file is never
// cached.
const (
	nameTimeout   = kernel.NameTimeout
	recordTimeout = time.Hour // records never change; their names aren't cached
)

// optimalIO is the size of reads and writes that stat recommends for large files. cat uses it, and fewer,
// larger requests are faster.
const optimalIO = 1 << 20

// setBlockSize recommends optimalIO for a file that is longer. For others, allocating such a buffer would take
// longer than reading them.
func setBlockSize(a *fuse.Attr) {
	if a.Size > optimalIO {
		a.Blksize = optimalIO
	}
}

func (m *Mount) owner(a *fuse.Attr) {
	a.Uid, a.Gid = m.opts.UID, m.opts.GID
}

// dirAttr fills in the attributes of a directory. Outside raw/, all writers may try to change each directory.
// Otherwise, the kernel would refuse the removals of other users, and the file errors could not say why.
func (m *Mount) dirAttr(a *fuse.Attr, isRaw bool) {
	m.owner(a)
	a.Mode = syscall.S_IFDIR | 0o555
	if !isRaw && m.store.Writable() {
		a.Mode |= writable
	} else {
		a.Mode |= ownerWritable // so that a copy of the directory can be deleted
	}
	a.Mode &^= m.umask(isRaw)
	a.Nlink = 2
	setTime(a, m.started)
}

// fileAttr fills in the attributes of a readable file.
func (m *Mount) fileAttr(a *fuse.Attr, size int64, modified time.Time) {
	m.owner(a)
	a.Mode = syscall.S_IFREG | 0o444&^m.opts.Umask
	a.Nlink = 1
	setSize(a, size)
	setTime(a, modified)
}

const (
	// writable are the mode bits of writable files, before the umask.
	writable = 0o222
	// ownerWritable is the mode bit of files that must be writable in a copy.
	ownerWritable = 0o200
)

// linkAttr fills in the attributes of a symbolic link.
func (m *Mount) linkAttr(a *fuse.Attr, target string) {
	m.owner(a)
	a.Mode = syscall.S_IFLNK | 0o777
	a.Nlink = 1
	a.Size = uint64(len(target))
	setTime(a, m.started)
}

func setSize(a *fuse.Attr, size int64) {
	const block = 512
	a.Size = uint64(size)
	a.Blocks = (a.Size + block - 1) / block
}

func setTime(a *fuse.Attr, t time.Time) {
	a.SetTimes(&t, &t, &t)
}
