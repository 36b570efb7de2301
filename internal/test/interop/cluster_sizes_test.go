package interop

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/internal/test/fixture"
)

// testClusterAnnouncedSizes checks logs whose ends are bad samples of the rest, or whose text is
// much longer than the log. With a size that is too small, tools silently lose the end of the text.
func testClusterAnnouncedSizes(t *testing.T, c *testCluster) {
	tiny := func() []*kgo.Record { return randomRecords("", 1, 20_000, 1) }
	big := func() []*kgo.Record { return randomRecords("", 1, 6, 500_000) }
	noise := func() []*kgo.Record {
		records := randomRecords("", 1, 1000, 0)
		for _, r := range records {
			for len(r.Value) < 1000 {
				r.Value = append(r.Value, fixture.RandomText()...)
			}
		}
		return records
	}
	for _, tt := range []struct {
		topic   string
		codec   kgo.CompressionCodec
		records []*kgo.Record
	}{
		{"sizes.big-inside", kgo.NoCompression(), slices.Concat(tiny(), big(), big(), tiny())},
		{"sizes.tiny-inside", kgo.NoCompression(), slices.Concat(big(), tiny(), tiny(), tiny(), big())},
		{"sizes.compressed", kgo.ZstdCompression(), randomRecords("", 1, 40_000, 1000)},
		{"sizes.compressed-inside", kgo.ZstdCompression(), slices.Concat(noise(), randomRecords("", 1, 20_000, 1000), noise())},
	} {
		c.createTopic(tt.topic, 1, 1, nil)
		for _, r := range tt.records {
			r.Topic = tt.topic
		}
		values := c.produce(tt.records, kgo.ProducerBatchCompression(tt.codec), kgo.MaxBufferedRecords(len(tt.records)))
		for _, view := range []string{"values", "records.jsonl"} {
			m, name := c.mountWithTimeout(endlessTimeout, "--estimate-for", "stat"), tt.topic+"-0/"+view
			announced, tail := m.sizeOf(name), m.output("tail -n 3", name)
			text := m.output("cat", name)
			t.Logf("%s: %d bytes announced for %d", name, announced, len(text))
			if announced < int64(len(text)) {
				t.Errorf("%s: the size was %d, but the text has %d bytes", name, announced, len(text))
			}
			checkEqual(t, "tail of "+name, tail, lastLines(text, 3))
			if view == "values" {
				checkEqual(t, name, text, values)
			}
			m.umount()
		}
	}
}

// sizeOf returns the size that streaming programs get, if the mount has --estimate-for stat.
func (m *mount) sizeOf(name string) int64 {
	m.t.Helper()
	size, err := strconv.ParseInt(strings.Fields(string(m.output("stat -c %s", name)))[0], 10, 64)
	if err != nil {
		m.t.Fatal(err)
	}
	return size
}
