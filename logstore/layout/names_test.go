package layout

import (
	"errors"
	"strings"
	"testing"

	"klogfs/internal/kafka/naming"
)

func TestParseTopicPartition(t *testing.T) {
	long := strings.Repeat("x", naming.MaxTopicLength)
	for name, want := range map[string]naming.TopicPartition{
		"orders-0":              {Topic: "orders", Partition: 0},
		"a-b-12":                {Topic: "a-b", Partition: 12},
		"x--1":                  {Topic: "x-", Partition: 1},
		"...-2147483647":        {Topic: "...", Partition: 2147483647},
		"__consumer_offsets-49": {Topic: naming.GroupsTopic, Partition: 49},
		long + "-0":             {Topic: long, Partition: 0},
	} {
		got, err := ParseTopicPartition(name)
		if err != nil || got != want || got.String() != name {
			t.Errorf("%q is %+v, %v", name, got, err)
		}
	}
	for name, want := range map[string]error{
		"":                ErrInvalidTopic,
		"orders":          ErrInvalidTopic,
		"-0":              ErrInvalidTopic,
		"orders-":         ErrInvalidTopic,
		"orders-01":       ErrInvalidTopic,
		"orders-+1":       ErrInvalidTopic,
		"orders-x":        ErrInvalidTopic,
		"a-2147483648":    ErrInvalidTopic,
		"..-0":            ErrInvalidTopic,
		"a b-0":           ErrInvalidTopic,
		"é-0":             ErrInvalidTopic,
		long + "x" + "-0": ErrNameTooLong,
	} {
		if got, err := ParseTopicPartition(name); !errors.Is(err, want) {
			t.Errorf("%q is %+v, %v", name, got, err)
		}
	}
}

func TestParseSegmentFile(t *testing.T) {
	for name, want := range map[string]struct {
		base   int64
		suffix string
	}{
		"00000000000000000000.log":         {0, SuffixLog},
		"00000000000000000042.timeindex":   {42, SuffixTime},
		"09223372036854775807.index":       {9223372036854775807, SuffixOffset},
		"00000000000000000007.log.deleted": {7, SuffixLog + SuffixDeleted},
	} {
		base, suffix, ok := ParseSegmentFile(name)
		if !ok || base != want.base || suffix != want.suffix || SegmentFile(base, suffix) != name {
			t.Errorf("%s is %d, %s, %t", name, base, suffix, ok)
		}
	}
	for _, name := range []string{
		"", ".log", EpochFile, "0.log", "00000000000000000000", "00000000000000000000log",
		"0000000000000000000x.log", "-0000000000000000001.log", "09223372036854775808.log", "000000000000000000000.log",
	} {
		if base, suffix, ok := ParseSegmentFile(name); ok {
			t.Errorf("%q is %d, %s", name, base, suffix)
		}
	}
}

func TestIsQuorumSnapshot(t *testing.T) {
	for name, want := range map[string]bool{
		"00000000000000000042-0000000007.checkpoint":      true,
		"00000000000000000042-0000000007.checkpoint.part": false,
		"00000000000000000042.0000000007.checkpoint":      false,
		"0000000000000000004x-0000000007.checkpoint":      false,
		"42-7.checkpoint": false,
		BootstrapFile:     false,
		"":                false,
	} {
		if got := IsQuorumSnapshot(name); got != want {
			t.Errorf("%q: %t", name, got)
		}
	}
}
