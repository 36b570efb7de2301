package promises

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"
	"github.com/twmb/franz-go/pkg/kgo"

	bucketformat "klogfs/internal/bucket/format"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/s3test"
)

// writeBuckets lets a program mirror a real broker into a bucket for each ending, and packs the objects with what the
// program shows of them.
func writeBuckets(t *testing.T, old program) {
	t.Helper()
	c := startFilledCluster(t)
	c.create("trickle", 1, map[string]string{})
	sum := c.fillLarge()
	for ending, signal := range endings {
		dir, server := t.TempDir(), startBucket(t)
		key, err := age.GenerateX25519Identity()
		check(t, err)
		saveFile(t, filepath.Join(dir, keyFile), []byte("# made for this archive\n"+key.String()+"\n"))
		from := " kafka://" + c.Addr() + " "
		old.run(t, dir, "klogfs mirror --once --topic large --spool-size 1MB"+from+server.Address(largePrefix))
		if got := sumOfLarge(t, old, dir, server); got != sum {
			t.Fatalf("the large topic has the checksum %s, want %s", got, sum)
		}
		saveFile(t, filepath.Join(dir, largeSum), []byte(sum))

		mirror := old.start(t, dir, "klogfs mirror --exclude large --key-file "+keyFile+from+server.Address(mainPrefix))
		c.trickle(mirror, func(topic string) string {
			return old.try(t, dir, "klogfs cat --format tsv "+mainBackup(server)+" "+topic).stdout
		})
		mirror.end(signal)
		for _, isolation := range []string{uncommitted, committed} {
			m := old.mount(t, dir, "--isolation "+isolation+" "+mainBackup(server))
			shown := m.contents()
			m.stop()
			c.contents(isolation).compare(t, "the broker's clients, "+isolation, shown)
			shown.save(t, filepath.Join(dir, "want", isolation))
		}
		saveObjects(t, dir, server)
		bucketFormat.pack(t, ending, dir, "bucket", "want")
	}
}

// fillLarge fills a topic that the main backup lacks, and returns the checksum of its values.
func (c *cluster) fillLarge() string {
	c.CreateTopic("large", 1, map[string]string{"retention.ms": "-1"})
	client := c.client(kgo.ProducerBatchCompression(kgo.NoCompression()))
	sum := sha256.New()
	for i := range 400 {
		value := fmt.Append(nil, i, " ", strings.Repeat("large ", 10_000))
		fmt.Fprintf(sum, "%s\n", value)
		check(c.t, client.ProduceSync(c.t.Context(), &kgo.Record{Topic: "large", Value: value, Timestamp: longAgo}).FirstErr())
	}
	return fmt.Sprintf("%x\n", sum.Sum(nil))
}

// trickle sends records for many commits, each from a new producer. So the backup gets second layers, merged pieces and
// a bookmark.
func (c *cluster) trickle(mirror *process, cat func(topic string) string) {
	for range 11 {
		key := fmt.Sprint("trickle-", c.sent)
		c.produce(c.client(), "trickle", key)
		mirror.until(func() error {
			if !strings.Contains(cat("trickle"), key) || strings.Contains(cat("plain"), "deleted") {
				return errors.New("the mirror hasn't caught up")
			}
			return nil
		})
	}
}

// saveObjects copies the bucket to a directory, and notes the version of its states.
func saveObjects(t *testing.T, dir string, server *s3test.Server) {
	t.Helper()
	for _, key := range server.Bucket.Keys() {
		saveFile(t, filepath.Join(dir, objectsDir, key), server.Bucket.Content(key))
	}
	version := strings.Fields(string(server.Bucket.Content(mainPrefix + "/" + bucketformat.StateKey(1))))[1]
	saveFile(t, filepath.Join(dir, bucketFormat.marker), []byte(`{"version":`+version+"}\n"))
}

func saveFile(t *testing.T, path string, content []byte) {
	t.Helper()
	check(t, os.MkdirAll(filepath.Dir(path), 0o755))
	fixture.WriteFile(t, path, content)
}
