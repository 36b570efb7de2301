package interop

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/internal/test/kafkatest"
)

// streamsMove moves testdata/move/Counter.java, which has two instances, a repartition topic and a changelog.
type streamsMove struct {
	*move
	java *kafkatest.Kafka
	// want has how often each word was sent.
	want map[string]int
}

var staleApplication = regexp.MustCompile(`to do: delete the local state .* applications: ([^:]+): remove state.dir/APPLICATION.ID`)

// TestMoveStreamsApplication does only what the restore prints, and then lets both clusters count the same input.
func TestMoveStreamsApplication(t *testing.T) {
	t.Parallel()
	m := &streamsMove{move: newMove(t), want: map[string]int{}}
	m.java = kafkatest.Require(t).Plus(kafkatest.RequireJars(t, "org.apache.kafka", "kafka-streams", kafkatest.Version))
	m.old.createTopic("words", 2, 1, nil)
	m.old.createTopic("counts", 2, 1, nil)
	m.abortWord()
	dirs := []string{t.TempDir(), t.TempDir()}
	first := m.start(m.old, dirs[0])
	second := m.start(m.old, dirs[1])
	m.mirror.follow()
	for _, p := range []*process{first, second} {
		p.await(t, func() bool { return strings.HasSuffix(p.stdout.String(), "RUNNING\n") })
	}
	for range 5 {
		m.awaitCounts(m.old, first)
		m.send(10, m.old)
	}
	m.restore(0, "--hold-back")
	m.send(50, m.old)
	checkContains(t, "the error", m.restore(1, "--catch-up", "--final"), "have members in the old cluster: word-counter")

	m.awaitCounts(m.old, first)
	first.end(syscall.SIGTERM) // from here on, its checkpoint is behind the changelog
	m.send(10, m.old)
	m.awaitCounts(m.old, second)
	m.sendWords(slices.Repeat([]string{"a", "b", "c", "d"}, 50), m.old) // now that checkpoint is within the target's changelog
	m.awaitCounts(m.old, second)
	second.end(syscall.SIGTERM)
	m.send(30, m.old) // these are counted after the move
	said := m.restore(0, "--catch-up", "--final")
	t.Log(said)
	found := staleApplication.FindStringSubmatch(said)
	if found == nil || strings.Contains(said, "exact") || strings.Count(said, "to do:") != 1 {
		t.Fatal("want one thing to do, and no claim that the move is exact")
	}
	for _, dir := range dirs {
		m.must(os.RemoveAll(filepath.Join(dir, found[1])))
	}

	m.send(40, m.old, m.target)
	first = m.start(m.target, dirs[0])
	referee := m.start(m.old, t.TempDir())
	m.awaitCounts(m.target, first)
	second = m.start(m.target, dirs[1])
	second.await(t, func() bool { return strings.Contains(second.stdout.String(), "RUNNING") })
	m.send(40, m.old, m.target)
	m.awaitCounts(m.target, second)
	m.awaitCounts(m.old, referee)
}

// abortWord leaves a gap in the input. So its offsets change, and the restore must look at the metadata of the application's commits.
func (m *streamsMove) abortWord() {
	producer := m.old.connect(kgo.TransactionalID("gap"), kgo.TransactionTimeout(hangTimeout))
	m.must(producer.BeginTransaction())
	m.must(producer.ProduceSync(m.t.Context(), &kgo.Record{Topic: "words", Value: []byte("aborted")}).FirstErr())
	m.must(producer.EndTransaction(m.t.Context(), kgo.TryAbort))
}

func (m *streamsMove) start(c *kafkaClient, stateDir string) *process {
	addr := strings.TrimPrefix(c.sourceURL(), "kafka://")
	return startCommand(m.t, m.java.Command(m.t, "testdata/move/Counter.java", addr, stateDir))
}

// send produces n records with ten different words to some clusters.
func (m *streamsMove) send(n int, clusters ...*kafkaClient) {
	var values []string
	for i := range n {
		values = append(values, fmt.Sprint("word", i%10))
	}
	m.sendWords(values, clusters...)
}

func (m *streamsMove) sendWords(values []string, clusters ...*kafkaClient) {
	for _, value := range values {
		m.want[value]++
	}
	for _, c := range clusters {
		var records []*kgo.Record
		for i, value := range values {
			records = append(records, &kgo.Record{Topic: "words", Partition: int32(i % 2), Value: []byte(value)})
		}
		c.produce(records)
	}
}

// awaitCounts waits until each word was counted as often as it was sent. Its counts must be 1, 2, 3 and so on.
func (m *streamsMove) awaitCounts(c *kafkaClient, instance *process) {
	m.t.Helper()
	instance.await(m.t, func() bool {
		got := map[string]int{}
		for _, log := range c.readLogs("counts") {
			for _, r := range log {
				got[r.Key.s]++
				if r.Value.s != fmt.Sprint(got[r.Key.s]) {
					m.t.Fatalf("occurrence %d of %s is counted as %s", got[r.Key.s], r.Key.s, r.Value.s)
				}
			}
		}
		return maps.Equal(got, m.want)
	})
}
