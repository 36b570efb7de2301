package serve

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"klogfs/internal/source"
)

// A namedTopic is a topic as a request names it. Older versions of most requests have its name, and newer ones its ID.
type namedTopic struct {
	// stored is nil if the source has no such topic. Then name is empty if the request has an ID.
	stored *source.StoredTopic
	name   string
	byID   bool
}

func findTopic(topics *source.Catalog, name string, id [16]byte, byID bool) namedTopic {
	if !byID {
		return namedTopic{stored: topics.ByName[name], name: name}
	}
	t := namedTopic{stored: topics.ByID[id], byID: true}
	if t.stored != nil {
		t.name = t.stored.Name
	}
	return t
}

// checkID returns an error if the request has an ID that no topic has.
func (t namedTopic) checkID() error {
	if t.byID && t.stored == nil {
		return kerr.UnknownTopicID
	}
	return nil
}

// findLog returns the log of a partition.
func (t namedTopic) findLog(partition int32) (source.StoredLog, error) {
	if err := t.checkID(); err != nil {
		return nil, err
	}
	return findLog(t.stored, partition)
}
