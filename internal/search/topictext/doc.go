// Package topictext shows all partitions of a topic as one text, in the order of time. The text can be read at any position, as a
// file can, although only a merge from its start tells what is there.
//
// Here is the text of two partitions that have grown once since the open. Each record is shown as its timestamp:
//
//	                                 snapshot 1         snapshot 2
//	partition 0     10 30 40 70               | 90               |
//	partition 1     20 50 60 80               | 75 95            |
//	                -------- round 1 ---------|---- round 2 -----|
//	pieces          [10 20][30 40][50 60 70 80][75 90][95]
//	checkpoints     ^             ^            ^
//	their offsets   0,0           3,1          4,4
//
// An open, a request for the size and a follower's read at the end each take a snapshot: the end offset of each partition. The records between
// two snapshots are a round. A merge sorts one round in the background, a little ahead of the reader, and cuts its lines into pieces of
// about 512 KiB. The reader takes each piece, notes its position and checksum in the index, and puts it into a cache. At the start of
// a round, and every 4 MiB or more, the index also keeps a checkpoint: the next offset of each partition. A read that goes back gets
// its piece from the cache, or else merges it again from the checkpoint before it.
//
// A round only appends, so positions never move: above, the late record 75 comes after 80. A text that is opened later has it before
// 80, so a position means nothing in another text. A reader that goes straight through skips the records that are removed meanwhile.
// If a piece comes out differently when it is merged again, the read fails with ESTALE.
//
//	topictext.go  what all texts of a mount share, and the state of one
//	logs.go       the partitions, and their snapshots
//	rounds.go     where the rounds end
//	merge.go      a merge, which makes pieces; scheduler.go limits the merges of wide topics
//	index.go      the index, with its checkpoints; packed.go keeps their offsets small
//	cache.go      a piece, and the cache of those that were used last
//	read.go       reading at a position; reader.go: an open file; follower.go: only new records
//	size.go       the estimated and the exact size, and the numbering
//	latest.go     a text of each key's newest record, which has only one round
package topictext
