package mounted

import (
	"context"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/quota"
)

// quotaInterval is how often the status of a mounted cluster is read for its quotas.
const quotaInterval = 2 * time.Second

// watchQuotas calls Options.OnQuota for the quotas that slow down the mount of a cluster, until the context ends.
func (m *Mount) watchQuotas(ctx context.Context) {
	var known quota.List
	for timelimit.Sleep(ctx, quotaInterval) == nil {
		st, err := m.Status()
		if err != nil || st.Cluster == nil || ctx.Err() != nil {
			continue // if the mount is gone, the command's own reads and writes say so
		}
		for _, changed := range st.Cluster.Quotas.ChangesSince(known) {
			m.opts.OnQuota(changed)
		}
		known = st.Cluster.Quotas
	}
}
