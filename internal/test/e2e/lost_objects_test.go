package e2e

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/history"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/s3test"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// lossyBackup is a backup that knows which commit has written each object and each committed value.
type lossyBackup struct {
	*handMirror
	// lines has the values of each commit by topic.
	lines []map[string]string
	// commitOf has the commit of each object, and records the object with the records of each commit.
	commitOf map[string]int
	records  []string
}

func newLossyBackup(t *testing.T) *lossyBackup {
	b := &lossyBackup{handMirror: newHandMirror(t), commitOf: map[string]int{}, lines: []map[string]string{{}}}
	b.check(b.mirror.ReplaceFile(layout.ClusterFile, []byte("{}")))
	return b
}

func (b *lossyBackup) append(log *partition.Log, raw []byte) {
	var fetched partition.Fetched
	b.check(fetched.Parse(raw))
	b.check(log.AppendFetched(&fetched))
}

func (b *lossyBackup) expect(log *partition.Log, value string) {
	b.lines[len(b.records)][log.TopicPartition().Topic] += value + "\n"
}

// addIndexed appends batches that each get entries in the indexes. Their timestamps are 1700000000000 plus their offsets.
func (b *lossyBackup) addIndexed(log *partition.Log, batches int) {
	for range batches {
		offset := log.EndOffset()
		value := fmt.Sprint(offset)
		b.append(log, testbatch.At(b.t, offset, batch.BuilderOptions{}, func(builder *batch.Builder) {
			builder.Append(1700000000000+offset, fmt.Appendf(nil, "%4200d", offset), []byte(value), nil)
		}))
		b.expect(log, value)
	}
}

func (b *lossyBackup) begin(log *partition.Log, producer int64) {
	b.append(log, testbatch.Txn(b.t, log.EndOffset(), producer, 1))
}

func (b *lossyBackup) end(log *partition.Log, producer int64, kind batch.ControlType) {
	b.append(log, testbatch.Marker(b.t, log.EndOffset(), producer, kind))
}

// addTransactions aborts the open transaction and some more, and commits one, all of the same producer.
func (b *lossyBackup) addTransactions(log *partition.Log, aborts int, leaveOpen bool) {
	for range aborts {
		b.begin(log, 1)
		b.end(log, 1, batch.ControlAbort)
	}
	b.addCommitted(log)
	if leaveOpen {
		b.begin(log, 1)
	}
}

func (b *lossyBackup) addCommitted(log *partition.Log) {
	b.expect(log, fmt.Sprint("v", log.EndOffset()))
	b.begin(log, 1)
	b.end(log, 1, batch.ControlCommit)
}

// save commits. The ballast makes the object with the records the largest one.
func (b *lossyBackup) save(ballast *partition.Log) {
	b.addLines(ballast, 3)
	b.commit()
	largest := ""
	for _, key := range b.Bucket.Keys() {
		if _, known := b.commitOf[key]; known {
			continue
		}
		b.commitOf[key] = len(b.records)
		if len(b.Bucket.Content(key)) > len(b.Bucket.Content(largest)) {
			largest = key
		}
	}
	b.records = append(b.records, largest)
	b.lines = append(b.lines, map[string]string{})
}

// want writes the values of the first commits but one into a file want.TOPIC for each topic.
func (b *lossyBackup) want(commits, lost int) {
	for topic := range b.lines[0] {
		var all []byte
		for i, lines := range b.lines[:commits] {
			if i != lost {
				all = append(all, lines[topic]...)
			}
		}
		fixture.WriteFile(b.t, b.dir+"/want."+topic, all)
	}
}

// newestLayers returns the keys of the objects with the layers of the newest state.
func (b *lossyBackup) newestLayers() map[string]bool {
	key, err := os.ReadFile(b.dir + "/key")
	b.check(err)
	codec, err := format.NewCodec(key, nil)
	b.check(err)
	state, err := history.Newest(b.t.Context(), b.Store(b.t, "prod"), codec)
	b.check(err)
	keys := map[string]bool{}
	for _, shard := range state.Shards {
		for _, layer := range shard.Layers {
			keys["prod/"+layer.Object] = true
		}
	}
	return keys
}

// without calls a function while an object is changed, and while it is missing.
func (b *lossyBackup) without(key string, f func(isMissing bool)) {
	b.t.Logf("without %s", key)
	content := b.Bucket.Content(key)
	b.Bucket.Overwrite(key, bytes.Repeat([]byte{'x'}, len(content)))
	f(false)
	b.Bucket.Remove(key)
	f(true)
	b.Bucket.Overwrite(key, content)
}

// lossTools has the functions has, which compares the committed values of a source with the wanted ones, and serve, which sets $S.
const lossTools = `trap 'echo "failed: $BASH_COMMAND"' ERR; set -E; trap 'kill $(jobs -p) 2> /dev/null && wait || true' EXIT
	rm -rf new target state log; export XDG_STATE_HOME=$PWD/state; skip='--on-corrupt skip'; topics=$(ls want.* | cut -d . -f 2)
	has() { exits $1 klogfs cat --isolation read_committed --printf '%t %s\n' "${@:2}" $topics > got
		for t in $topics; do sed -n "s/^$t //p" got | diff - want.$t; done; }
	serve() { : > served; klogfs serve --listen 127.0.0.1:0 "$@" &> served &
		await 'S=kafka://$(grep -oPm 1 "127.0.0.1:\d+(?=\D)" served | head -n 1)'; }
	`

const readIntactRecords = lossTools + `exits 2 klogfs cat $B a &> /dev/null; exits 3 klogfs check --quiet $B > /dev/null
	has 0 $skip $B
	search() { klogfs cat $skip "$@" $B a 2> /dev/null; }
	search --tail 40 | diff - <(tail -n 40 want.a); search --latest | diff - want.a; search --grep 7 | diff - <(grep 7 want.a)
	search --offset 45 | diff - <(awk '$1 >= 45' want.a); search --since 1700000000045 | diff - <(awk '$1 >= 45' want.a)
	klogfs mount --daemon --log-file log --isolation read_committed $skip $B m
	for t in $topics; do diff m/$t-0/values want.$t; done
	grep -q 'damaged batch.*object data/' log; exits 1 cat m/raw/a-0/*.log &> /dev/null; exits 2 klogfs cat m a &> out; klogfs umount m
	grep -q "give $skip $B as the source" out
	serve $skip $B; has 0 $S
	for n in 45 130; do (klogfs cat --since $((1700000000000 + n)) $S a || test $? = 1) | diff - <(awk "\$1 >= $n" want.a); done
	exits 3 klogfs restore $skip --accept-loss --exclude wide $B new &> out; has 0 new
	serve --create target; exits 3 klogfs restore $skip --accept-loss --exclude wide $B $S &> out
	sed -i "/^\(${unsure-}\)$/d" want.*; has 0 $S`

// TestEachLostObject checks that each reader gives exactly the committed records of all other objects. If the newest state can't
// be opened, the error names the newest one that can, and a restore takes that.
func TestEachLostObject(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	const commits = 4
	b := newLossyBackup(t)
	add := func(name string) *partition.Log { return b.addTopic(name, 1)[0] }
	active, rolled, few, many := add("a"), add("rolled"), add("xfew"), add("xmany")
	ballast := b.addTopic("wide", 130)[0]
	// A cluster doesn't get what may be the rest of a transaction that was open at the loss.
	unsure := map[int]string{}
	for i := range commits {
		b.addIndexed(active, 40)
		b.addIndexed(rolled, 40)
		if i == 2 {
			b.check(rolled.Roll())
			unsure[1] = fmt.Sprintf(`v%d\|v%d`, few.EndOffset(), many.EndOffset())
			b.addCommitted(few) // this marker must not commit what was open before the commit 1
			b.addCommitted(many)
		}
		b.addTransactions(few, 1, i%2 == 0)
		b.addTransactions(many, 20, i%2 == 0) // too many for the listing, so their index is lost with them
		b.save(ballast)
	}
	for _, key := range b.Bucket.Keys() {
		commit := b.commitOf[key]
		isState := strings.Contains(key, "/states/")
		isLayer := b.newestLayers()[key]
		b.without(key, func(isMissing bool) {
			switch {
			case key == b.records[commit]:
				b.want(commits, commit)
				b.run("unsure='"+unsure[commit]+"'\n"+readIntactRecords, `object data/\S+ (is missing|was changed).*: skipped`)
			case commit == commits-1 && isState && isMissing:
				b.want(commit, -1)
				b.run(lossTools + "has 0 $B")
			case commit == commits-1 && isState, isLayer && commit > 0:
				b.want(commit, -1)
				b.run(lossTools+`exits 2 klogfs cat $skip $B '*' > got 2> out; has 0 $(grep -om 1 -e '--as-of .*Z' out) $B
					exits 3 klogfs restore $B new 2> out; grep -q 'can be opened is that of --as-of' out
					exits 3 klogfs restore --json $skip --accept-loss $B new; has 0 new`, "taking that state", `"earlierState":"2`)
			case isLayer:
				b.want(commits, -1)
				b.run(lossTools + `exits 2 klogfs cat $skip $B wide > /dev/null 2> out; grep -q 'no earlier state can be opened' out
					exits 3 klogfs restore $skip $B new &> out; exits 1 grep -e --on-corrupt out`)
			default:
				b.want(commits, -1)
				b.run(lossTools + "has 0 $skip $B")
			}
		})
	}
}

// TestLostTableAndSummary checks that a table costs only the pieces that it lists, and that a log whose summary is lost with its
// last records doesn't seem to have a torn tail.
func TestLostTableAndSummary(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	b := newLossyBackup(t)
	log := b.addTopic("a", 1)[0]
	ballast := b.addTopic("wide", 1)[0]
	for range 64 {
		b.addIndexed(log, 1)
		b.commit()
	}
	before := b.Bucket.Keys()
	b.check(b.spool.Tidy(t.Context(), false))
	tables := slices.DeleteFunc(b.Bucket.Keys(), func(key string) bool { return slices.Contains(before, key) })
	b.save(ballast)
	b.addIndexed(log, 50)
	b.save(ballast)
	b.want(2, 0)
	b.without(tables[0], func(bool) { b.run(readIntactRecords) })

	for producer := range int64(500) {
		b.begin(log, 1<<60+producer)
	}
	b.save(ballast)
	b.want(2, -1)
	b.without(b.records[2], func(bool) { b.run(readIntactRecords+"; exits 3 klogfs check --quiet $B", layout.BookmarkFile) })
}

// TestLostShard checks that the other shards are read and restored if no state can be opened whole.
func TestLostShard(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	b := newLossyBackup(t)
	b.addTopic("idle", 129)
	b.commit()
	layers := b.Bucket.Keys()[0]
	log := b.addTopic("z", 9)[0] // so many changes give the last shard a new base
	b.addIndexed(log, 3)
	b.commit()
	b.want(1, -1)
	b.Bucket.Remove(layers)
	b.run(lossTools + `has 0 $B; exits 2 klogfs cat $skip $B '*' > got 2> out; diff got want.z
		klogfs restore $skip --topic z $B target; has 0 target
		exits 3 klogfs restore $skip $B new 2> out; has 0 new`)
}

// TestLossWithinSegment checks that a mount doesn't keep sizes from before a loss or from during it, and that a consumer
// gets past a transaction whose end is lost. librdkafka fails at a response without records.
func TestLossWithinSegment(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	require(t, "/dev/fuse", "kcat")
	b := newLossyBackup(t)
	plain := b.addTopic("a", 1)[0]
	transactional := b.addTopic("x", 1)[0]
	ballast := b.addTopic("wide", 1)[0]
	for i := range 3 {
		b.addIndexed(plain, 40)
		b.addTransactions(transactional, 20, i == 0)
		b.save(ballast)
	}
	const measure = lossTools + `klogfs mount --daemon --log-file log --cache-dir cache $skip $B m
		for range in time/1700000000050 offset/50; do diff m/a-0/$range.. <(awk '$1 >= 50' want.a); done
		diff m/a-0/values want.a; test $(stat -c %s m/a-0/values) = $(wc -c < want.a); klogfs umount m`
	b.want(3, -1)
	b.run(measure)
	b.want(3, 1)
	b.without(b.records[1], func(bool) {
		b.run(measure)
		b.run(lossTools + "serve $skip $B; kcat -C -e -q -b ${S#*//} -t x | diff - want.x")
	})
	b.want(3, -1)
	b.run(measure)
}

// TestLostOldLayer checks the advice of a restore that goes back for all topics, although some are intact in the newest state.
func TestLostOldLayer(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	b := newLossyBackup(t)
	idle := b.addTopic("idle", 129)[0]
	log := b.addTopic("z", 9)[0]
	b.commit()
	before := b.newestLayers()
	b.add(idle, "tea")
	b.commit()
	after := b.newestLayers()
	b.addIndexed(log, 3)
	b.commit()
	b.want(1, -1)
	for key := range after {
		if !before[key] {
			b.Bucket.Remove(key)
		}
	}
	b.run(lossTools + `exits 3 klogfs restore --dry-run $skip $B new &> out; grep -q 'taking that state' out
		exits 3 klogfs restore $skip $(grep -oP 'others empty, add \K.*' out) $B new 2>&1 | tail -n 8; has 0 new`)
}

// TestMoveWithDamagedState checks that a move takes an earlier state, but never one before that of its last round.
func TestMoveWithDamagedState(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	s := newBackupSite(t)
	s.serve("NEW", "--create target")
	grow := func(from int) (states []string) {
		before := s.Bucket.Keys()
		s.must(fmt.Sprintf(`seq %d %d | klogfs produce $OLD a
			klogfs groups $OLD --group g --topic a --reset-offsets --to-latest --execute; mirror --once $OLD $B`, from, from+9))
		return slices.DeleteFunc(s.Bucket.Keys(), func(key string) bool { return slices.Contains(before, key) || !strings.Contains(key, "/states/") })
	}
	flip := func(keys []string) {
		for _, key := range keys {
			s.Bucket.Overwrite(key, fixture.Flip(40)(s.Bucket.Content(key)))
		}
	}
	const restore = "klogfs restore --json --on-corrupt skip $B $NEW "
	s.must("klogfs topic create $OLD --topic a")
	grow(1)
	second := grow(11)
	flip(second)
	s.exits(3, "klogfs restore --on-corrupt skip --print-create $B", "earlier state")
	s.exits(3, restore+"--hold-back", `"earlierState":"2`, "differs: the newest state")
	s.exits(3, restore+"--catch-up --final", `"exact":false`)
	s.must("klogfs cat $NEW a | diff - <(seq 10)")
	flip(second)
	s.must(restore + "--catch-up")
	flip(second)
	s.exits(1, restore+"--catch-up", "may already have a later state")
	s.must("klogfs cat $NEW a | diff - <(seq 20); klogfs groups $NEW --describe --group g", ` 20 +20 +0`)
}

// TestRefusedObjectIsNotSkipped checks that a refusal is no damage, for records and for layers.
func TestRefusedObjectIsNotSkipped(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	h := newHandMirror(t)
	h.check(h.mirror.ReplaceFile(layout.ClusterFile, []byte("{}")))
	h.add(h.addTopic("a", 1)[0], "tea")
	h.commit()
	for _, key := range h.Bucket.Keys()[:2] {
		h.SetHook(func(r s3test.Request) s3test.Fault {
			if r.Key == key {
				return refuseAll(r)
			}
			return s3test.Fault{}
		})
		h.run(`exits 2 klogfs cat --on-corrupt skip $B a; exits 1 klogfs restore --on-corrupt skip $B new`, "denied")
	}
}

// TestLostCommitsAndStatus checks that a group gets its last intact commit only if the loss is accepted, and that a quiet check
// reads status.json.
func TestLostCommitsAndStatus(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	s := newBackupSite(t)
	const commit = "klogfs groups $OLD --group g --topic a --reset-offsets --execute --to-offset "
	// change changes the smallest object that the next run of the mirror adds. The larger one has the layers.
	change := func(script string) {
		before := s.Bucket.Keys()
		s.must(script + "; mirror --once $OLD $B")
		added := slices.DeleteFunc(s.Bucket.Keys(), func(key string) bool { return slices.Contains(before, key) || !strings.Contains(key, "/data/") })
		key := slices.MinFunc(added, func(a, b string) int { return len(s.Bucket.Content(a)) - len(s.Bucket.Content(b)) })
		s.Bucket.Overwrite(key, fixture.Flip(0)(s.Bucket.Content(key)))
	}
	s.must(`klogfs topic create $OLD --topic a; klogfs topic create $OLD --topic gone --partitions 70; seq 9 | klogfs produce $OLD a
		seq 9 | klogfs produce $OLD gone; ` + commit + "3; mirror --once $OLD $B")
	change("klogfs topic delete $OLD --topic gone")
	s.exits(3, `gone=$( (klogfs check $B || true) | grep -o 's3://[^ ]*-stray' | tail -n 1); klogfs check --quiet $gone`, "damage: .*status.json")
	change(commit + "5")
	s.exits(1, "klogfs groups $B --describe --group g", "was changed")
	s.serve("STRICT", "--on-corrupt skip $B")
	s.exits(1, "klogfs groups $STRICT --describe --group g", "UNKNOWN_SERVER_ERROR")
	s.serve("SERVED", "--on-corrupt skip --accept-loss $B")
	s.must("klogfs groups $SERVED --describe --group g", ` 3 +9 +6`)
	s.exits(3, "klogfs restore --on-corrupt skip $B new", "damage: .*__consumer_offsets")
	s.must("klogfs groups new --describe --group g", ` 3 +9 +6`)
}

// TestAdviceInCopyWithVersions checks that the advice opens the right state where the service's times are those of a copy.
func TestAdviceInCopyWithVersions(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	h := newHandMirror(t)
	log := h.addTopic("a", 1)[0]
	for _, value := range []string{"1", "2", "3"} {
		h.add(log, value)
		h.commit()
	}
	h.Bucket.KeepVersions(false)
	h.Bucket.Advance(10 * time.Minute)
	for _, key := range h.Bucket.Keys() {
		if !strings.Contains(key, "/data/000000000003") {
			h.Bucket.Overwrite(strings.Replace(key, "prod", "prod2", 1), h.Bucket.Content(key))
		}
	}
	h.run(`exits 2 klogfs cat ${B}2 a 2> out; klogfs cat $(grep -om 1 -e '--as-of .*-times' out) ${B}2 a | diff - <(seq 2)`)
}
