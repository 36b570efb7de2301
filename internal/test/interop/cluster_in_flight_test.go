package interop

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"klogfs/internal/test/fixture"
)

// testClusterKillsInFlight kills a leader while it gets several batches at a time: from large writes, and from small ones
// that are written behind. Then a mount and klogfs cat read each log with several fetches at a time.
func testClusterKillsInFlight(t *testing.T, c *testCluster) {
	const topic, mostBytes = "flight", 48 << 20
	c.createTopic(topic, 1, 3, map[string]string{"min.insync.replicas": "2", "max.message.bytes": "300000", "segment.bytes": "20000000"})
	writers := []struct {
		m    *mount
		size int
		text bytes.Buffer
	}{{m: c.mountWithTimeout(endlessTimeout), size: 1 << 20}, {m: c.mountWithTimeout(endlessTimeout, "--write-behind"), size: 4096}}
	var written atomic.Int64
	var wg sync.WaitGroup
	for i := range writers {
		w := &writers[i]
		for n := 0; w.text.Len() < mostBytes; n++ {
			fmt.Fprintf(&w.text, "%d %0100d\n", i, n)
		}
		file := w.m.openFile(topic+"-0/write", os.O_WRONLY)
		wg.Go(func() {
			var err error
			for rest := w.text.Bytes(); err == nil && len(rest) > 0; {
				var n int
				n, err = file.Write(rest[:min(len(rest), w.size)])
				rest = rest[n:]
				written.Add(int64(n))
			}
			if err = errors.Join(err, file.Close()); err != nil {
				t.Errorf("writer %d: %v", i, err)
			}
		})
	}
	leader := c.Node(c.leaderOf(topic))
	fixture.Eventually(t, func() bool { return written.Load() > mostBytes/4 })
	leader.Kill()
	wg.Wait()

	log := c.kcat(topic, 0)
	var got [2][]byte
	for line := range strings.Lines(string(log)) {
		got[line[0]-'0'] = append(got[line[0]-'0'], line...)
	}
	for i := range writers {
		checkEqual(t, fmt.Sprint("the lines of writer ", i), got[i], writers[i].text.Bytes())
	}
	checkEqual(t, "values", writers[0].m.output("cat", topic+"-0/values"), log)
	printed, _ := runProgram(t, 0, klogfsBinary(t), "cat", c.sourceURL(), topic)
	checkEqual(t, "klogfs cat", []byte(printed), log)
}

// testClusterWriteBehind checks that fsync and close wait for the cluster, and that a bad line fails only its own write.
func testClusterWriteBehind(t *testing.T, c *testCluster) {
	const topic = "behind"
	c.createTopic(topic, 1, 3, nil)
	m := c.mountWithTimeout(endlessTimeout, "--write-behind")
	file := m.openFile(topic+"-0/write.jsonl", os.O_WRONLY)
	if err := errors.Join(errorOf(file.WriteString(`{"value":"a"}`+"\n")), file.Sync()); err != nil {
		t.Fatal(err)
	}
	checkEqual(t, "after fsync", c.kcat(topic, 0), []byte("a\n"))

	m.checkRefused(errorOf(file.WriteString("no JSON\n")), syscall.EINVAL, "line 2", "it was not stored")
	if err := errors.Join(errorOf(file.WriteString(`{"value":"after it"}`+"\n")), file.Close()); err != nil {
		t.Errorf("a write after the bad line: %v", err)
	}

	m.startJob(":", `printf 'b\nunfinished' >> behind-0/write`).wait("exit status 0")
	checkEqual(t, "after close", c.kcat(topic, 0), []byte("a\nafter it\nb\nunfinished\n"))
}
