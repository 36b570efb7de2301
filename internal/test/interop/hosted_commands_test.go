package interop

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/test/fixture"
)

// partition returns the name of a partition of the cell's topic.
func (c *hostedCell) partition(n int) string { return fmt.Sprint(c.name, "-", n) }

// readFiles reads all partitions in a mount at the same time.
func (c *hostedCell) readFiles() {
	c.createFilled()
	m := c.mount()
	var readers []*process
	for n := range c.sizes {
		readers = append(readers, startProcess(c.t, "cat", m.path(c.partition(n), "values")))
	}
	c.finish(readers...)
	for n, p := range readers {
		c.checkValues(c.partition(n), strings.Fields(p.stdout.String()), c.values(n))
	}
}

// followFiles waits for new records in all partitions of a mount.
func (c *hostedCell) followFiles() {
	c.createEmpty()
	m := c.mount()
	var followers []*process
	for n := range c.sizes {
		followers = append(followers, startFollower(m, c.partition(n)))
	}
	for _, p := range followers {
		p.await(c.t, func() bool { return p.stderr.Count("opened") > 0 })
	}
	followers[0].await(c.t, func() bool { return c.traffic().Requests[kmsg.Fetch] > 0 })
	c.fill(c.kafkaClient, c.name)
	for n, p := range followers {
		p.await(c.t, func() bool { return p.stdout.Count("\n") >= c.sizes[n] })
		c.checkValues(c.partition(n), strings.Fields(p.stdout.String()), c.values(n))
	}
}

// startFollower prints the new records of a partition. It says "opened" when it will miss no more.
func startFollower(m *mount, partition string) *process {
	return startProcess(m.t, "sh", "-c", `exec < "$0" && echo opened >&2 && exec cat`, m.path(partition, "follow"))
}

// input returns a file with a line for each value. Dated records are in the format jsonl. The values of a partition share a key.
func (c *hostedCell) input(values []string, withKeys bool) string {
	var text []byte
	for _, value := range values {
		switch {
		case !c.dated.IsZero():
			text = fmt.Appendf(text, `{"key":%q,"value":%q,"timestamp":%d}`+"\n", partitionOf(value), value, c.dated.UnixMilli())
		case withKeys:
			text = fmt.Appendf(text, "%s:%s\n", partitionOf(value), value)
		default:
			text = fmt.Appendln(text, value)
		}
	}
	name := filepath.Join(c.t.TempDir(), "input")
	fixture.WriteFile(c.t, name, text)
	return name
}

// writeFiles writes to all partitions in a mount at the same time.
func (c *hostedCell) writeFiles(flags ...string) {
	c.createEmpty()
	m := c.mount(flags...)
	file := "write"
	if !c.dated.IsZero() {
		file = "write.jsonl"
	}
	var writers []*process
	for n := range c.sizes {
		input := c.input(c.values(n), false)
		writers = append(writers, startProcess(c.t, "sh", "-c", `exec cat "$0" > "$1"`, input, m.path(c.partition(n), file)))
	}
	var complete []bool
	for _, p := range writers {
		complete = append(complete, c.finishWriter(p))
	}
	for n, got := range c.stored(c.name) {
		want := c.values(n)
		if !complete[n] {
			want = want[:min(len(got), len(want))]
		}
		c.checkValues(c.partition(n), got, want)
	}
}

// finishWriter waits for a writer, and reports whether it has succeeded. If it may fail, klogfs must say why.
func (c *hostedCell) finishWriter(p *process) bool {
	c.t.Helper()
	if c.mayFail && !c.succeeds(p) {
		// The log of a mount comes through a pipe, so it may be later than the writer's exit.
		fixture.Eventually(c.t, func() bool { return strings.Contains(c.said(), "may have been stored") })
		return false
	}
	c.finish(p)
	return true
}

// makeTopics creates topics in a mount, and writes a line to each.
func (c *hostedCell) makeTopics() {
	c.createTopic(c.name, 1, 1, nil) // the broker has applied the condition once it has this topic
	m := c.mount()
	for _, suffix := range []string{".a", ".b", ".c"} {
		topic := c.name + suffix
		c.finish(startProcess(c.t, "mkdir", m.path("topics", topic)))
		c.finish(startProcess(c.t, "sh", "-c", `echo "$0" > "$1"`, topic, m.path(topic+"-0", "write")))
		checkEqual(c.t, topic, c.kcat(topic, 0), []byte(topic+"\n"))
	}
}

func (c *hostedCell) catTopic() {
	c.createFilled()
	p := c.start("cat", c.url(), c.name)
	c.finish(p)
	got := strings.Fields(p.stdout.String())
	slices.SortStableFunc(got, func(a, b string) int { return strings.Compare(partitionOf(a), partitionOf(b)) })
	c.checkValues("the output", got, c.allValues())
}

// produceLines lets the keys choose the partitions.
func (c *hostedCell) produceLines() {
	c.createEmpty()
	flags := []string{"-K", ":"}
	if !c.dated.IsZero() {
		flags = []string{"--format", "jsonl"}
	}
	want := c.allValues()
	input := c.input(want, true)
	complete := c.finishWriter(c.start("produce", append(flags, c.url(), c.name, input)...))
	logs := c.stored(c.name)
	for n, log := range logs {
		c.checkValues(c.partition(n), log, slices.Compact(slices.Sorted(slices.Values(log))))
	}
	got := slices.Sorted(slices.Values(slices.Concat(logs...)))
	if !complete {
		want = slices.DeleteFunc(want, func(value string) bool { return !slices.Contains(got, value) })
	}
	c.checkValues(c.name, got, want)
}

// firstSegment returns the first log file of a partition in a log directory.
func (c *hostedCell) firstSegment(dir, partition string) []byte {
	c.t.Helper()
	return readFile(c.t, filepath.Join(dir, partition, fmt.Sprintf("%020d.log", 0)))
}

// mirrorOnce compares the copy with the broker's files.
func (c *hostedCell) mirrorOnce() {
	c.createFilled()
	dir := c.t.TempDir()
	c.finish(c.start("mirror", "--once", "--topic", c.name, c.url(), dir))
	for n := range c.sizes {
		checkEqual(c.t, c.partition(n), c.firstSegment(dir, c.partition(n)), c.firstSegment(c.broker.LogDir(), c.partition(n)))
	}
}
