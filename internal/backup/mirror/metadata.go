package mirror

import (
	"context"
	"time"

	"klogfs/internal/kafka/cluster"
)

// readMetadata returns the metadata, and sets asked.
func (f *topicFollower) readMetadata(ctx context.Context) (cluster.Metadata, error) {
	if l := f.cluster.TakeListing(); l != nil {
		f.asked = l.Asked
		return l.Metadata, nil
	}
	f.asked = time.Now()
	return f.cluster.Metadata(ctx)
}

// connect opens the connections to the leaders while their logs are prepared. Each needs one for its fetches, and one for the rest.
func (f *topicFollower) connect(meta cluster.Metadata) {
	leads := map[int32]bool{}
	for name, t := range meta.Topics {
		if f.opts.Topics.Has(name) {
			for _, leader := range t.Leaders {
				leads[leader.ID] = true
			}
		}
	}
	connections := 2
	if f.store.IsNew() { // so all records are a backlog
		connections += f.usefulHelpers(len(meta.Brokers))
	}
	for id, b := range meta.Brokers {
		if leads[id] {
			f.cluster.Connect(b, connections)
		}
	}
}
