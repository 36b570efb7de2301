package consumer

import (
	"iter"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/serve/group/assignor"
)

// CheckCommit returns an error code unless the sender of a request may commit its offsets. The topics must have names.
func (g *Group) CheckCommit(req *kmsg.OffsetCommitRequest) int16 {
	const withMemberEpoch = 9
	if g.members[req.MemberID] != nil && req.Version < withMemberEpoch {
		return kerr.UnsupportedVersion.Code
	}
	return g.checkCommit(req.MemberID, req.Generation, func(yield func(string, int32) bool) {
		for _, t := range req.Topics {
			for _, p := range t.Partitions {
				if !yield(t.Topic, p.Partition) {
					return
				}
			}
		}
	})
}

// CheckTransactionalCommit is like CheckCommit. A producer needn't name a member.
func (g *Group) CheckTransactionalCommit(req *kmsg.TxnOffsetCommitRequest) int16 {
	const withStaleEpoch = 6
	if req.Generation < 0 && req.MemberID == "" && req.InstanceID == nil {
		return 0
	}
	code := g.checkCommit(req.MemberID, req.Generation, func(yield func(string, int32) bool) {
		for _, t := range req.Topics {
			for _, p := range t.Partitions {
				if !yield(t.Topic, p.Partition) {
					return
				}
			}
		}
	})
	if code == kerr.StaleMemberEpoch.Code && req.Version < withStaleEpoch {
		return kerr.IllegalGeneration.Code
	}
	return code
}

// checkCommit also takes an older epoch than the member's, if the member has had all the partitions ever since (KIP-1251).
// So a commit doesn't fail only because a heartbeat has overtaken it.
func (g *Group) checkCommit(id string, epoch int32, partitions iter.Seq2[string, int32]) int16 {
	m := g.members[id]
	switch {
	case m == nil:
		return kerr.UnknownMemberID.Code
	case epoch > m.epoch, epoch < 0:
		return kerr.StaleMemberEpoch.Code
	case epoch == m.epoch:
		return 0
	}
	catalog := g.Catalog()
	for topic, number := range partitions {
		t := catalog.ByName[topic]
		if t != nil && !m.hasHad(assignor.Partition{Topic: t.ID, Number: number}, epoch) { // an unknown topic gets its own error
			return kerr.StaleMemberEpoch.Code
		}
	}
	return 0
}

// hasHad reports whether the member has had a partition since an epoch.
func (m *member) hasHad(p assignor.Partition, epoch int32) bool {
	since, has := m.assigned[p]
	if !has {
		since, has = m.revoking[p]
	}
	return has && since <= epoch
}

// CheckFetch returns an error code unless a member with an epoch may read the group's commits.
func (g *Group) CheckFetch(id string, epoch int32) int16 {
	m := g.members[id]
	switch {
	case m == nil:
		return kerr.UnknownMemberID.Code
	case epoch != m.epoch:
		return kerr.StaleMemberEpoch.Code
	}
	return 0
}
