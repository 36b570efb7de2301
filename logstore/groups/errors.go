package groups

import (
	"errors"
	"fmt"
)

var (
	// ErrUnknownGroup is returned for a consumer group that has no committed offset.
	ErrUnknownGroup = errors.New("unknown consumer group")
	// ErrMissingCommits is returned if the partition of __consumer_offsets for the group is on another disk, or is damaged.
	ErrMissingCommits = errors.New("the group's commits are unknown")
	// ErrInvalidGroup is returned for a name that no consumer group can have.
	ErrInvalidGroup = errors.New("invalid group name")
	// ErrNotConsumerGroup is returned for a group of another kind, which has neither committed offsets nor their lag.
	ErrNotConsumerGroup = errors.New("not a consumer group")
	// ErrShareGroup is the ErrNotConsumerGroup of a share group.
	ErrShareGroup = fmt.Errorf("it is a share group, %w: use kafka-share-groups.sh for its offsets and lag", ErrNotConsumerGroup)
)
