package mirror

import (
	"context"

	"klogfs/internal/kafka/cluster"
)

// firstConfigs reads the settings of topics that are about to be copied.
func (m *Mirror) firstConfigs(ctx context.Context, names []string, found func(string, cluster.TopicConfig)) error {
	return m.cluster.TopicConfigs(ctx, names, found)
}
