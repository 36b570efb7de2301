package e2e

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/s3test"
)

func TestReadBucketFollows(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	h := newHandMirror(t)
	log := h.addTopic("a", 1)[0]
	fixture.WriteFile(t, h.dir+"/want", []byte(h.addLines(log, 150)))
	h.add(h.addTopic("gone", 1)[0], "deleted")
	h.commit()
	h.run(`klogfs mount --daemon --log-file log $B m
		cmp m/a-0/values want
		klogfs cat $B a | cmp - want
		klogfs cat m a | cmp - want
		klogfs dump-log --files m/raw/a-0/00000000000000000000.log > /dev/null
		rsync -a m/raw/ copy && ls copy/a-0/.klogfs-manifest* > /dev/null && klogfs check --quiet copy || exit 1
		klogfs topic list $B; klogfs log-dirs --describe $B; klogfs groups --list $B; klogfs top -n 1 --interval 100ms $B
		df m; cat m/status.json
		tail -n 1 -f m/a-0/values > tailed 2>&1 & echo $! > pids
		klogfs cat --follow --tail 1 $B a > followed 2>&1 & echo $! >> pids
		await 'test -s tailed -a -s followed'
		sleep 1; date +%s%3N > then; sleep 1`,
		`(?m)^gone$`, `"logDir":"s3://backups/prod"`, `"partition":"a-0"`, `\(read-only, 2 partitions\)`)
	defer h.run("kill $(cat pids)")

	h.add(log, "new")
	h.add(h.addTopic("b", 1)[0], "other")
	stray, err := h.mirror.SetTopicAside("gone")
	h.check(err)
	h.commit()
	h.run(`await 'grep -qx new tailed && grep -qx new followed && grep -qsx other m/b-0/values && test ! -e m/gone-0'
		test $(cat tailed followed | wc -l) = 4
		klogfs cat --as-of $(cat then) $B a | cmp - want
		test $(klogfs cat --as-of $(cat then) $B gone) = deleted`)
	h.ResetCounts()
	h.run(`klogfs cat $B/`+filepath.Base(stray)+` gone
		exits 2 klogfs cat $B/a-0.20260101T000000Z-stray a`, `(?m)^deleted$`, "has no directory a-0")
}

func TestReadBucketRefusals(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	h := newHandMirror(t)
	h.add(h.addTopic("a", 1)[0], "x")
	h.commit()
	h.newKey("other")
	h.run(`exits 2 klogfs cat --key-file other $B a`, "encrypted with another key than that in other")
	h.run(`KLOGFS_KEY_FILE= exits 1 klogfs mount $B m`, "no key is given: give --key-file")
	h.run(`KLOGFS_KEY_FILE=$(cat key) exits 2 klogfs cat $B a 2> out; exits 1 grep AGE-SECRET out; cat out`, "not the key itself")
	h.run(`exits 2 klogfs cat --as-of 2100-01-01 $B a`, "in the future")
	h.run(`exits 2 klogfs cat --as-of -1h . a; exits 2 klogfs mount --key-file key data m`, "--as-of works only with s3://", "--key-file works only with s3://")
	h.ResetCounts()
	for _, command := range []string{
		"produce $B a", "topic create --topic b --log-dirs $B", "topic delete --topic a $B", "clean $B", "compact $B", "warm $B", "recover $B",
		"groups --delete --group g $B", "follow $B/a-0", "dump-log --files $B/a-0/0.log", "mount --adopt $B m", "mount data,$B m",
		"mount data $B", "topic create --topic b --log-dirs data,$B", "delete-records $B",
	} {
		h.run("exits 2 klogfs "+command+" < /dev/null; test ! -e s3: -a ! -e data", "bucket|s3://")
	}
	h.wantRequests("refused commands", 0)
}

func TestReadBucketDamage(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	h := newHandMirror(t)
	fixture.WriteFile(t, h.dir+"/want", []byte(h.addLines(h.addTopic("a", 1)[0], 300)))
	h.commit()
	key := h.largestObject()
	changed := h.Bucket.Content(key)
	changed[len(changed)/2] ^= 1
	const script = `isStart() { cmp -n $(stat -c %s got) got want; }
		exits 2 klogfs cat $B a > got; isStart
		klogfs mount --daemon --log-file log $B m
		exits 1 cat m/a-0/values > got; isStart
		exits 1 cat m/raw/a-0/00000000000000000000.log > /dev/null
		exits 2 klogfs cat m a > got; isStart
		klogfs umount m`
	h.Bucket.Overwrite(key, changed)
	h.run(script, `the backup is damaged: object data/\S+ was changed`, "Input/output error")
	h.Bucket.Remove(key)
	h.run(script, `the backup is damaged: object data/\S+ is missing`, "Input/output error")
}

// refuseAll fails each request at once, whereas those in an outage are repeated.
func refuseAll(s3test.Request) s3test.Fault {
	return s3test.Fault{Status: http.StatusForbidden, Code: "AccessDenied"}
}

func TestReadBucketOutage(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	h := newHandMirror(t)
	fixture.WriteFile(t, h.dir+"/want", []byte(h.addLines(h.addTopic("a", 1)[0], 100)))
	h.commit()
	h.run(`klogfs mount --daemon --log-file log $B m`)

	// The file tells the script that a request waits.
	h.SetHook(func(r s3test.Request) s3test.Fault {
		if strings.Contains(r.Key, "data/") {
			fixture.WriteFile(t, h.dir+"/waiting", fmt.Append(nil, r.Number))
			return s3test.Fault{Hang: true}
		}
		return s3test.Fault{}
	})
	h.run(`interrupt() { "$@" > /dev/null & await 'test -e waiting'; sleep 0.3; kill $!; exits 143 wait $!; }
		interrupt cat m/a-0/values
		interrupt cat m/raw/a-0/00000000000000000000.log
		interrupt cat m/a-0/offset/5
		exits 1 grep ERROR log # no request has waited for its time limit
		rm waiting; interrupt klogfs cat $B a
		klogfs umount m`)
	h.SetHook(nil)

	h.run(`klogfs mount --daemon --log-file log --timeout 3s $B m`)
	h.SetHook(refuseAll)
	h.run(`for command in 'cat m/a-0/values' 'cat m/a-0/offset/5' 'cat m/a-0/offset/latest' 'ls m/a-0/offset' 'cat m/raw/a-0/00000000000000000000.log' 'tail -n 1 m/a-0/values' \
			'wc -c m/a-0/values' 'klogfs cat m a'; do
			if $command > out 2>&1 || ! grep -qi 'input/output error' out; then echo "$command: $(cat out)"; exit 1; fi
		done`)
	h.SetHook(nil)
	h.run(`test $(cat m/a-0/offset/0) = $(head -1 want)`)
	h.SetDown(true)
	h.run(`exits 1 cat m/a-0/values > /dev/null`, "Input/output error")
	h.SetDown(false)
	h.run(`grep "waiting for the bucket" log; await 'cat m/a-0/values > got'; cmp got want; klogfs umount m`)
}

func TestReadBucketRequests(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	const partitions = 5000
	h := newHandMirror(t)
	logs := h.addTopic("a", partitions)
	h.addLines(logs[321], 400)
	for round := range 2 {
		for i, log := range logs {
			h.add(log, fmt.Sprint(i, "/", round))
		}
		h.commit()
	}
	h.run(`klogfs cat -p 321 -o 12345 -n 1 $B a`, `^0+12345[0-9a-f]{64}$`)
	h.wantRequests("one record with cat", 12)

	// A mount of an earlier state doesn't look for newer ones meanwhile.
	time.Sleep(time.Second)
	h.run(`klogfs mount --daemon --log-file log --as-of now $B m; cat m/a-321/offset/12345`, `0+12345[0-9a-f]{64}`)
	h.wantRequests("one record in a mount", 12)
	h.run(`cat m/a-321/offset/32123`, `0+32123[0-9a-f]{64}`)
	h.wantRequests("the next one", 2)
	h.run(`klogfs umount m`)

	var stored int64
	for _, key := range h.Bucket.Keys() {
		stored += int64(len(h.Bucket.Content(key)))
	}
	h.run(`klogfs cat -c $B a`, fmt.Sprintf(`^%d$`, 40_000+2*partitions))
	if got := h.Counts().Downloaded; got > stored {
		t.Errorf("cat downloads %d bytes of %d", got, stored)
	}
	h.wantRequests("all records", 40+partitions/25)
}
