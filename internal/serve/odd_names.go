package serve

import (
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/coordinator"
)

// mendNames makes the group names and transactional IDs of a request valid UTF-8. A broker does that when it decodes a
// request, and when it loads its state. So it finds the same groups in a restored store.
func mendNames(req kmsg.Request) {
	switch r := req.(type) {
	case *kmsg.ProduceRequest:
		mend(r.TransactionID)
	case *kmsg.InitProducerIDRequest:
		mend(r.TransactionalID)
	case *kmsg.AddPartitionsToTxnRequest:
		mend(&r.TransactionalID)
	case *kmsg.AddOffsetsToTxnRequest:
		mend(&r.TransactionalID)
		mend(&r.Group)
	case *kmsg.TxnOffsetCommitRequest:
		mend(&r.TransactionalID)
		mend(&r.Group)
	case *kmsg.EndTxnRequest:
		mend(&r.TransactionalID)
	case *kmsg.DescribeTransactionsRequest:
		mendAll(r.TransactionalIDs)
	case *kmsg.JoinGroupRequest:
		mend(&r.Group)
	case *kmsg.SyncGroupRequest:
		mend(&r.Group)
	case *kmsg.HeartbeatRequest:
		mend(&r.Group)
	case *kmsg.LeaveGroupRequest:
		mend(&r.Group)
	case *kmsg.ConsumerGroupHeartbeatRequest:
		mend(&r.Group)
	case *kmsg.OffsetCommitRequest:
		mend(&r.Group)
	case *kmsg.OffsetDeleteRequest:
		mend(&r.Group)
	case *kmsg.OffsetFetchRequest:
		mend(&r.Group)
		for i := range r.Groups {
			mend(&r.Groups[i].Group)
		}
	case *kmsg.DescribeGroupsRequest:
		mendAll(r.Groups)
	case *kmsg.ConsumerGroupDescribeRequest:
		mendAll(r.Groups)
	case *kmsg.DeleteGroupsRequest:
		mendAll(r.Groups)
	}
}

func mendAll(names []string) {
	for i := range names {
		mend(&names[i])
	}
}

// mend replaces each malformed sequence in a name, which may be nil, by U+FFFD. If the name would get too long for a
// response, it stays as it is, and is refused.
func mend(name *string) {
	if name == nil || utf8.ValidString(*name) {
		return
	}
	var b strings.Builder
	for rest := *name; rest != ""; {
		r, size := utf8.DecodeRuneInString(rest)
		if r == utf8.RuneError && size == 1 {
			size = malformedSize(rest)
		}
		b.WriteRune(r)
		if b.Len() > coordinator.MaxGroupLength {
			return
		}
		rest = rest[size:]
	}
	*name = b.String()
}

// malformedSize returns how many bytes at the start of s Java replaces by one character: the longest beginning of a
// character, or of a surrogate.
func malformedSize(s string) int {
	const surrogateLead, similarLead = 0xed, 0xec
	start := []byte(s[:min(len(s), utf8.UTFMax-1)])
	if start[0] == surrogateLead {
		start[0] = similarLead
	}
	if _, size := utf8.DecodeRune(start); size > 1 { // a whole surrogate
		return size
	}
	size := len(start)
	for size > 1 && utf8.FullRune(start[:size]) {
		size--
	}
	return size
}
