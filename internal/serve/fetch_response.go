package serve

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/source"
)

// A fetchResponse is encoded by hand, because kmsg needs the batches in memory.
type fetchResponse struct {
	// traffic has an element for each partition with batches.
	traffic []partitionTraffic
	version int16
	// b has all bytes except those of the files.
	b     []byte
	files []insertion
}

// An insertion is a part of a segment that belongs at an index of fetchResponse.b.
type insertion struct {
	at int
	source.FileRange
}

// The versions of Fetch that have changed the response.
const (
	withLogStart, withSessions, withReadReplica, withTags, withTopicIDs = 5, 7, 11, 12, 13
)

// encodeFetched returns the response with a header. all has the answers in the order of the request.
func encodeFetched(head []byte, req *kmsg.FetchRequest, all []fetched) *fetchResponse {
	r := &fetchResponse{version: req.Version, b: append(make([]byte, 0, 64+48*len(all)), head...)}
	r.b = kbin.AppendInt32(r.b, 0) // throttle time
	if r.version >= withSessions {
		r.b = kbin.AppendInt32(kbin.AppendInt16(r.b, 0), 0) // no error, and no session
	}
	r.length(len(req.Topics))
	for i := range req.Topics {
		t := &req.Topics[i]
		switch {
		case r.version >= withTopicIDs:
			r.b = append(r.b, t.TopicID[:]...)
		case r.version >= withTags:
			r.b = kbin.AppendCompactString(r.b, t.Topic)
		default:
			r.b = kbin.AppendString(r.b, t.Topic)
		}
		r.length(len(t.Partitions))
		for j := range t.Partitions {
			r.partition(t.Partitions[j].Partition, &all[j])
		}
		all = all[len(t.Partitions):]
		r.noTags()
	}
	r.noTags()
	size := int64(len(r.b) - 4)
	for _, f := range r.files {
		size += f.Size
	}
	binary.BigEndian.PutUint32(r.b, uint32(size))
	return r
}

func (r *fetchResponse) partition(number int32, f *fetched) {
	r.b = kbin.AppendInt16(kbin.AppendInt32(r.b, number), f.code)
	r.b = kbin.AppendInt64(kbin.AppendInt64(r.b, f.End), f.Stable)
	if r.version >= withLogStart {
		r.b = kbin.AppendInt64(r.b, f.Start)
	}
	r.length(len(f.Aborted))
	for _, a := range f.Aborted {
		r.b = kbin.AppendInt64(kbin.AppendInt64(r.b, a.ProducerID), a.FirstOffset)
		r.noTags()
	}
	if r.version >= withReadReplica {
		r.b = kbin.AppendInt32(r.b, -1)
	}
	r.length(int(f.Size()))
	if r.b = append(r.b, f.Bytes...); f.File.Size > 0 {
		r.files = append(r.files, insertion{len(r.b), f.File})
	}
	if f.diverging == nil {
		r.noTags()
		return
	}
	const count, tag, size = 1, 0, 4 + 8 + 1
	r.b = kbin.AppendInt64(kbin.AppendInt32(append(r.b, count, tag, size), f.diverging.LeaderEpoch), f.diverging.EndOffset)
	r.noTags()
}

// length appends the length of an array, or of bytes.
func (r *fetchResponse) length(n int) {
	if r.version >= withTags {
		r.b = kbin.AppendUvarint(r.b, uint32(n+1))
	} else {
		r.b = kbin.AppendInt32(r.b, int32(n))
	}
}

func (r *fetchResponse) noTags() {
	if r.version >= withTags {
		r.b = append(r.b, 0)
	}
}
