package serve

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestGroupWithoutMembersAndCommits(t *testing.T) {
	const classic, consumer = "classic Empty, 0 classic members", "consumer Empty, 0 members at epoch 3"
	visits := map[string]func(wire){
		classic: func(w wire) {
			ask[kmsg.Response](w, &kmsg.LeaveGroupRequest{Group: "g", MemberID: w.joinAlone("g").MemberID})
		},
		consumer: func(w wire) {
			w.beat(0)
			w.beat(-1)
		},
	}
	losses := map[string]kmsg.Request{
		"no commit": nil, "offsets deleted": offsetDelete("g", "t"), "topic deleted": &kmsg.DeleteTopicsRequest{TopicNames: []string{"t"}},
	}
	for want, visit := range visits {
		for name, loss := range losses {
			t.Run(name, func(t *testing.T) {
				s := startStore(t, Options{AllowDelete: true})
				s.createTopic("t", 1)
				w := s.dial()
				if loss != nil {
					checkCode(t, "a commit", w.commitAs("", -1), nil)
				}
				visit(w)
				if loss != nil {
					w = s.restart().dial() // so only its commit keeps the group
					ask[kmsg.Response](w, loss)
				}
				w.checkGroup(want)
				checkCode(t, "OffsetDelete", ask[*kmsg.OffsetDeleteResponse](w, offsetDelete("g", "t")).ErrorCode, nil)
				for _, outcome := range []error{nil, kerr.GroupIDNotFound} {
					deleted := ask[*kmsg.DeleteGroupsResponse](w, &kmsg.DeleteGroupsRequest{Groups: []string{"g"}})
					checkCode(t, "DeleteGroups", deleted.Groups[0].ErrorCode, outcome)
					w.checkGroup("")
				}
			})
		}
	}
}

func TestGroupWithoutCommitsIsUsedAgain(t *testing.T) {
	s := startStore(t, Options{})
	s.createTopic("t", 1)
	w := s.dial()
	for range 2 {
		w.beat(0)
		w.beat(-1)
	}
	w.checkGroup("consumer Empty, 0 members at epoch 5")
	w.joinAlone("g")
	w.checkGroup("classic Stable, 1 classic members")
}
