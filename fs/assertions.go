package fs

import "klogfs/fs/internal/kernel"

// Package kernel finds these methods of nodes at run time, so a wrong name would switch one off in silence.
var (
	_ = []kernel.Deletable{
		(*partitionNode)(nil), (*offsetsNode)(nil), (*timesNode)(nil), (*schemasNode)(nil), (*writeNode)(nil),
		(*topicNode)(nil), (*topicTimesNode)(nil), (*keysNode)(nil), (*rawPartitionNode)(nil),
	}
	_ = []kernel.EndlessDir{(*offsetsNode)(nil), (*timesNode)(nil), (*schemasNode)(nil), (*keysNode)(nil), (*rawPartitionNode)(nil)}

	_ kernel.Vanishing = (*rawPartitionNode)(nil)
)
