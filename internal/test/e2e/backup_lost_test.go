package e2e

import (
	"testing"

	"klogfs/internal/test/fixture"
)

// TestLostRecordsFromBucket runs the command that a mirror prints when a cluster has lost records.
func TestLostRecordsFromBucket(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	s := newBackupSite(t)
	s.must(`klogfs topic create $OLD --topic t --partitions 2; echo kept | klogfs produce --partition 1 $OLD t; mirror --once $OLD behind
		echo lost | klogfs produce --partition 1 $OLD t; mirror --once $OLD $B`)
	s.serve("BEHIND", "behind")
	s.must(`mirror --once $BEHIND $B 2>&1 | tee said; klogfs check --max-age 1h $B`, "to bring them back")
	s.must(`grep -oP 'restore="\K[^"]+' said | sed "s|$BEHIND|$OLD|" > commands; sh -e commands; sh -e commands
		klogfs cat $OLD t | paste -s | grep -xP 'kept\tlost\tlost'`)
}
