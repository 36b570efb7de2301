// Package topictext shows all partitions of a topic as one text, in the order of time. The text can be read at any position, as a
// file can, although only a merge from its start tells what is there.
//
//	topictext.go  what all texts of a mount share, and the state of one
//	logs.go       the partitions, and how far they have grown
//	rounds.go     where the rounds of the text end
//	merge.go      a merge that runs ahead of the reader, and cuts its lines into pieces; turns.go limits those of wide topics
//	index.go      the position and the checksum of each piece, and marks from which a merge can go on
//	cache.go      the pieces that were used last
//	read.go       reading at a position; reader.go: an open file; follower.go: only new records
//	size.go       the estimated and the exact size, and the numbering
//
// The text is made in rounds. The first one merges up to the ends that the logs have at the open, and each later one from the old ends to
// the new ones. So positions never move. But two texts can order late records differently: a position means nothing in another one.
//
// A reader that goes straight through skips the records that are removed meanwhile. If a piece comes out differently when it is
// merged again, the read fails with ESTALE.
package topictext
