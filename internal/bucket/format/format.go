// Package format encodes the objects of a backup in a bucket. docs/internals/bucket-format.md describes them.
//
// A bucket has a series of states of one directory. A State lists the files at the root, and divides the directories
// among shards. A shard's Listing has their files. A File is a list of pieces, and a Piece is a part of a Block: a
// range of an immutable object that can be verified, decrypted and decompressed alone.
//
// # 100 TB in 100,000 partitions
//
// These figures are calculated, not measured. They assume segments of 1 GB, compression to a quarter, and a commit every 5 seconds.
//
//	records     3 million objects
//	layers      80 MB in 1,600 shards
//	states      2 MB each, and 280 GB for 8 days
//	new layers  10 MB for each commit, and 1.4 TB for 8 days, if all partitions are active
//
// A reader gets its first record after about 8 requests and 3 MB. A starting mirror, or klogfs top, reads all layers, which
// takes a few GB of memory.
package format

import "time"

// Version is the version of the format.
const Version = 1

// Hash is the first half of a SHA-256.
type Hash [16]byte

// Block says where a block is, and what it must be.
type Block struct {
	// Object is the key.
	Object string
	// Position and Length are its range in the object, and Hash is of these bytes.
	Position, Length int64
	Hash             Hash
	// Plain is the size of its content.
	Plain int64
}

// Piece is Size bytes of a file. They are in the content of the block, from Skip on.
//
// If Table is set, the content of the block is a list of pieces, none of which is a table. Skip is then 0, and Size is the sum
// of their sizes, or less if the file was truncated.
type Piece struct {
	Block      Block
	Skip, Size int64
	Table      bool
}

// File is a file or a directory. It must not be changed once it is in a Listing.
type File struct {
	// Inode stays the same while a file grows or is renamed, and is never used again. Hard links share it.
	Inode uint64
	Dir   bool
	// Modified is zero for a directory.
	Modified time.Time
	// The content is that of Pieces, and then Tail.
	Pieces []Piece
	Tail   []byte
}

// Size returns the size of the content.
func (f *File) Size() int64 {
	size := int64(len(f.Tail))
	for i := range f.Pieces {
		size += f.Pieces[i].Size
	}
	return size
}

// Listing has files and directories by their paths from the root, such as orders-0/partition.metadata.
type Listing map[string]*File

// Shard is some directories at the root, with everything in them.
type Shard struct {
	// Dirs has the names and inode numbers of the directories, sorted by name.
	Dirs []Dir
	// Layers are applied to an empty Listing, in order. The result has what is within Dirs, but not Dirs themselves.
	Layers []Block
	// Changed is the Time of the last state that has changed the shard.
	Changed time.Time
}

// Dir is a directory at the root.
type Dir struct {
	Name  string
	Inode uint64
}

// State is a directory at one moment.
type State struct {
	// Backup is a random ID that all states of a backup share.
	Backup string
	// Number is 1 for the first state, and grows by 1.
	Number int64
	// Time is when the writer took the state.
	Time time.Time
	// Floor is for deleting: no later state needs an object with a lower number, unless this state needs it.
	Floor int64
	// History is how long a state stays after the next one has replaced it.
	History time.Duration
	// Unfinished is set while a directory is uploaded. Such a state is no backup, and only lets the upload continue.
	Unfinished bool
	// Swept is when expired objects were last deleted, and Locked how long all objects of the state are locked at least.
	// Both may be zero.
	Swept, Locked time.Time
	// NextInode is above all inode numbers so far.
	NextInode uint64
	// Recipients has the public keys that the backup is encrypted to, sorted.
	Recipients []string
	// Storage is for the next writer.
	Storage Storage
	Shards  []Shard
	// Files has the files at the root.
	Files Listing
}
