package replay

import (
	"context"
	"errors"

	"klogfs/internal/kafka/cluster"
)

// view is an answer of the cluster, and the broker to ask if any will do.
type view struct {
	cluster.Metadata
	broker cluster.Broker
}

// withMetadata is like retry, and passes each attempt the metadata and any broker. Both are kept until an attempt fails.
func (r *replay) withMetadata(ctx context.Context, attempt func(cluster.Metadata, cluster.Broker) error) error {
	return r.retry(ctx, func() error {
		v, err := r.currentView(ctx)
		if err != nil {
			return err
		}
		err = attempt(v.Metadata, v.broker)
		if err != nil {
			r.forgetView()
		}
		return err
	})
}

func (r *replay) currentView(ctx context.Context) (_ *view, err error) {
	r.viewing.Lock()
	defer r.viewing.Unlock()
	if r.view == nil {
		r.view, err = r.look(ctx)
	}
	return r.view, err
}

func (r *replay) forgetView() {
	r.viewing.Lock()
	defer r.viewing.Unlock()
	r.view = nil
}

func (r *replay) look(ctx context.Context) (*view, error) {
	m, err := r.Cluster.Metadata(ctx)
	if err != nil {
		return nil, err
	}
	for _, b := range m.Brokers { // a random one, in case one is down
		return &view{m, b}, nil
	}
	return nil, cluster.Again(errors.New("the cluster has no brokers"))
}
