package topictext

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/logstore/format"
	"klogfs/logstore/view"
)

func TestLongRoundHasFewCheckpoints(t *testing.T) {
	text := make([]byte, mostPiece)
	ends := make(offsets, 10_000)
	var x index
	x.beginRound(ends)
	for range 2000 {
		x.add(&piece{text: text, next: ends})
	}
	checkpoints := 0
	for _, e := range x.entries[1:] {
		if e.from != nil {
			checkpoints++
		}
	}
	if checkpoints != x.checkpoints || checkpoints > leastCheckpoints || checkpoints < leastCheckpoints/4 || x.checkpointBefore(0) != 0 {
		t.Errorf("%d checkpoints, of which it counts %d", checkpoints, x.checkpoints)
	}
}

// addRounds adds rounds of one byte, in each of which some of 1,000 partitions grow. It returns the ends of each.
func addRounds(x *index, rounds, changes int, mostBytes int64) (all []offsets) {
	random := fixture.Rand(1)
	ends := slices.Repeat(offsets{1 << 40}, 1000)
	for range rounds {
		ends = slices.Clone(ends)
		for range changes {
			ends[random.IntN(len(ends))] += 1 + random.Int64N(300)
		}
		x.beginRound(ends)
		x.add(&piece{text: []byte{'\n'}, next: ends})
		x.limitRounds(mostBytes)
		all = append(all, ends)
	}
	return all
}

func TestRoundsOfWideTopicAreSmall(t *testing.T) {
	for _, test := range []struct {
		changes       int
		bytesPerRound int64
	}{{1, 250}, {30, 500}, {5000, 8000}} {
		const rounds = 1000
		var x index
		all := addRounds(&x, rounds, test.changes, rounds*test.bytesPerRound)
		if len(x.entries) != rounds {
			t.Fatalf("with %d changes, %d rounds are left", test.changes, len(x.entries))
		}
		for i := 1; i < rounds; i++ {
			if at := x.entries[i].checkpoint(); !slices.Equal(at.from, all[i-1]) || !slices.Equal(at.ends, all[i]) {
				t.Fatalf("with %d changes, round %d has other offsets", test.changes, i)
			}
		}
	}
}

func TestOldestRoundsAreForgottenAtLimit(t *testing.T) {
	const most = 50_000
	var x index
	addRounds(&x, 2000, 1, most)
	if x.find(0) != -1 || x.find(x.end-1) < 0 || x.roundsMemory > most || x.roundsMemory < most/2 {
		t.Errorf("%d rounds take %d bytes", len(x.entries), x.roundsMemory)
	}
}

func TestFollowerOfWideTopicGoesBack(t *testing.T) {
	fixture.Long(t)
	const records = 3000
	s := newSite(t, 100)
	r := s.open()
	var text []byte
	for i := range records {
		line := fmt.Appendf(nil, "%d\n", i)
		_, err := s.partition(i%7).NewLineWriter(format.Values).WriteContext(t.Context(), line)
		s.must(err)
		got, err := read(r, int64(len(text)), 100)
		s.must(err)
		text = append(text, got...)
	}
	evict(r)
	if again := s.readRest(r, 0); !bytes.Equal(again, text) || bytes.Count(text, []byte{'\n'}) != records {
		t.Errorf("it has read %d bytes, and then %d", len(text), len(again))
	}
}

// Equal timestamps make one run of a whole batch, and a single partition needs no order at all.
func TestOpenTextsHoldSmallPieces(t *testing.T) {
	for _, partitions := range []int32{1, 2} {
		for _, f := range []format.Format{format.Values, format.TSV} {
			s := newSite(t, partitions)
			lines := bytes.Repeat(fmt.Appendf(nil, "%99s\n", "alive"), 9000)
			for number := range int(partitions) {
				_, err := s.partition(number).NewLineWriter(format.Values).WriteContext(t.Context(), lines)
				s.must(err)
			}
			for range 200 {
				s.open()
			}
			r, err := s.texts.Text(s.partition(0), f, view.Everything()).Open(t.Context())
			s.must(err)
			text := s.readRest(r, 0)
			largest := slices.MaxFunc(r.index.entries, func(a, b indexEntry) int { return a.size - b.size }).size
			if bytes.Count(text, []byte{'\n'}) != 9000*int(partitions) || largest > 3*firstPiece {
				t.Errorf("%d partitions, format %d: %d bytes, in pieces of up to %d", partitions, f, len(text), largest)
			}
			r.Close()
		}
	}
}
