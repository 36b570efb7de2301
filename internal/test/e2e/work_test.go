package e2e

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
)

// Names of the topics, logs and settings that the workers change.
const (
	topicPlain  = "plain" // two partitions, whose oldest records are sometimes deleted
	topicKeyed  = "keyed" // compacted
	topicBrief  = "brief" // often created and deleted
	groupLog    = "plain-0"
	groupOffset = "groups/g/plain-0/offset"
	configKey   = "retention.ms"
	exists      = "exists"
)

// worker repeats one kind of work on a mount.
type worker struct {
	*model
	number   int
	point    string
	rng      *rand.Rand
	unsynced map[string][]*span // by log
}

// kinds has one method for each worker.
var kinds = []func(*worker) error{
	(*worker).produce, (*worker).produce, (*worker).produce, (*worker).changeKeys, (*worker).changeTopic, (*worker).administer,
}

// work starts one worker for each element of kinds, and waits for them. Each worker calls its
// method the given number of times, or until ctx is done. Errors after that are ignored, because
// the daemon may have been killed.
func work(ctx context.Context, m *model, point string, rng *rand.Rand, times int) error {
	errs := make([]error, len(kinds))
	var wg sync.WaitGroup
	for i, kind := range kinds {
		w := &worker{m, i, point, rand.New(rand.NewPCG(rng.Uint64(), 0)), map[string][]*span{}}
		wg.Go(func() {
			for n := 0; n < times && ctx.Err() == nil; n++ {
				if err := kind(w); err != nil && ctx.Err() == nil {
					errs[i] = err
					return
				}
			}
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

// createTopics creates the topics that are never deleted, if they don't exist.
func createTopics(m *model, point string) error {
	for _, topic := range []string{topicPlain, topicKeyed} {
		if m.current("topic "+topic) == exists {
			if err := completeTopic(m, point, topic); err != nil {
				return err
			}
			continue
		}
		created := []*span{m.set("topic "+topic, exists)}
		if topic == topicPlain {
			created = append(created, m.set("start plain-0", "0"), m.set("start plain-1", "0"))
		}
		if err := os.Mkdir(filepath.Join(point, "topics", topic), 0o755); err != nil {
			return err
		}
		m.acknowledge(created...)
	}
	return os.WriteFile(filepath.Join(point, "topics", topicKeyed, "config"), []byte("cleanup.policy=compact\n"), 0)
}

// completeTopic adds the second partition of a topic if a crash has interrupted its creation.
func completeTopic(m *model, point, topic string) error {
	dir := filepath.Join(point, topic+"-1")
	if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	created := m.set("start "+topic+"-1", "0")
	created.begun = 0 // before the crash, so a start may complete it, too
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	m.acknowledge(created)
	return nil
}

// produce writes a few records to a partition, or to the topic, so that klogfs chooses the
// partition.
func (w *worker) produce() error {
	log := fmt.Sprintf("plain-%d", w.rng.IntN(2))
	if w.rng.IntN(4) == 0 {
		return w.write(topicPlain, "", filepath.Join("topics", topicPlain))
	}
	return w.write(topicPlain, log, log)
}

// write writes a few records in a random format. log is "" if klogfs chooses the partition.
func (w *worker) write(topic, log, dir string) error {
	format := []string{"write", "write.tsv", "write.jsonl", "write.blob"}[w.rng.IntN(4)]
	count := 1 + w.rng.IntN(20)
	if format == "write.blob" {
		count = 1
	}
	var text strings.Builder
	var written []*span
	for range count {
		id, s := w.add(w.number, topic, log)
		written = append(written, s)
		switch value := valueOf(id); format {
		case "write":
			text.WriteString(value + "\n")
		case "write.tsv":
			fmt.Fprintf(&text, "key%d\t%s\n", id, value)
		case "write.jsonl":
			fmt.Fprintf(&text, `{"value":%q,"headers":[["h","%d"]]}`+"\n", value, id)
		case "write.blob":
			text.WriteString(value)
		}
	}
	return w.writeFile(filepath.Join(dir, format), log, text.String(), written)
}

// writeFile writes a text to a file of the mount. Sometimes it syncs the file. This also syncs all
// that the worker has written to the same log before.
func (w *worker) writeFile(name, log, text string, written []*span) error {
	flags, atClose := os.O_WRONLY|os.O_APPEND, strings.HasSuffix(name, ".blob")
	if atClose {
		w.blobs.Lock() // if a process has the file open twice, the first close stores nothing
		defer w.blobs.Unlock()
	}
	if strings.Contains(name, "/keys/") {
		flags, atClose = os.O_WRONLY|os.O_CREATE|os.O_TRUNC, true
	}
	f, err := os.OpenFile(filepath.Join(w.point, name), flags, 0o644)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	if err == nil && !atClose && !w.onlySynced {
		w.acknowledge(written...)
	}
	synced := w.rng.IntN(3) == 0
	if err == nil && synced {
		err = f.Sync()
	}
	if err2 := f.Close(); err == nil {
		err = err2
	}
	if err != nil {
		return err
	}
	if log != "" {
		written = append(w.unsynced[log], written...)
		w.unsynced[log] = written
	}
	if synced || !w.onlySynced {
		w.acknowledge(written...)
		delete(w.unsynced, log)
	}
	return nil
}

// changeKeys writes new values for one or more keys, or deletes a key.
func (w *worker) changeKeys() error {
	dir := filepath.Join("topics", topicKeyed)
	key := func() string { return fmt.Sprintf("k%d", w.rng.IntN(20)) }
	switch k := key(); w.rng.IntN(4) {
	case 0:
		var text strings.Builder
		var written []*span
		for range 1 + w.rng.IntN(30) {
			k = key()
			id, s := w.add(w.number, topicKeyed, "")
			written = append(written, s, w.set("key "+k, valueOf(id)))
			fmt.Fprintf(&text, "%s\t%s\n", k, valueOf(id))
		}
		return w.writeFile(filepath.Join(dir, "write.tsv"), topicKeyed, text.String(), written)
	case 1:
		if w.current("key "+k) == "" {
			return nil
		}
		removed := w.set("key "+k, "")
		if err := os.Remove(filepath.Join(w.point, dir, "keys", k)); err != nil {
			return err
		}
		if err := syncFile(filepath.Join(w.point, dir, "keys")); err != nil {
			return err
		}
		w.acknowledge(removed)
		return nil
	default:
		id, s := w.add(w.number, topicKeyed, "")
		written := []*span{s, w.set("key "+k, valueOf(id))}
		return w.writeFile(filepath.Join(dir, "keys", k), topicKeyed, valueOf(id), written)
	}
}

// syncFile syncs a file or directory.
func syncFile(name string) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// changeTopic creates topicBrief if it doesn't exist, writes to it, and sometimes deletes it.
func (w *worker) changeTopic() error {
	dir := filepath.Join(w.point, "topics", topicBrief)
	if w.current("topic "+topicBrief) == "" {
		created := w.set("topic "+topicBrief, exists)
		if err := os.Mkdir(dir, 0o755); err != nil {
			return err
		}
		w.acknowledge(created)
	}
	for range 1 + w.rng.IntN(3) {
		if err := w.write(topicBrief, "brief-0", "brief-0"); err != nil {
			return err
		}
	}
	if w.rng.IntN(3) == 0 {
		return nil
	}
	deleted := append(w.remove(topicBrief, "", 0), w.set("topic "+topicBrief, ""))
	if err := os.Remove(dir); err != nil {
		return err
	}
	w.acknowledge(deleted...)
	delete(w.unsynced, "brief-0")
	return nil
}

// administer starts the log cleaner or retention, configures a topic, commits an offset, or deletes
// records.
func (w *worker) administer() error {
	switch w.rng.IntN(5) {
	case 0:
		return w.writeLine("control", "compact")
	case 1:
		return w.writeLine("control", "clean")
	case 2:
		value := strconv.Itoa(1e10 + w.rng.IntN(1e9))
		return w.writeLine(filepath.Join("topics", topicPlain, "config"), configKey+"="+value, w.set("config "+topicPlain, value))
	case 3:
		log, err := readPartition(w.point, topicPlain, groupLog)
		if err != nil {
			return err
		}
		value := strconv.FormatInt(log.start+w.rng.Int64N(log.end-log.start+1), 10)
		return w.writeLine(groupOffset, value, w.set(groupOffset, value))
	default:
		return w.deleteRecords(fmt.Sprintf("plain-%d", w.rng.IntN(2)))
	}
}

// deleteRecords deletes the oldest records of a log. Fewer than 500 remain.
func (w *worker) deleteRecords(name string) error {
	log, err := readPartition(w.point, topicPlain, name)
	if err != nil {
		return err
	}
	if problems := w.checkLog(log); len(problems) > 0 {
		return errors.New(strings.Join(problems, "\n"))
	}
	start := max(log.start, log.last()+1-w.rng.Int64N(500))
	deleted := append(w.remove(topicPlain, name, start), w.set("start "+name, strconv.FormatInt(start, 10)))
	return w.writeLine(filepath.Join(name, "log-start-offset"), strconv.FormatInt(start, 10), deleted...)
}

// writeLine writes a line to a file and syncs the file. Then it acknowledges the changes.
func (w *worker) writeLine(name, line string, changed ...*span) error {
	f, err := os.OpenFile(filepath.Join(w.point, name), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o644)
	if err != nil {
		return err
	}
	_, err = f.WriteString(line + "\n")
	if err == nil {
		err = f.Sync()
	}
	if err2 := f.Close(); err == nil {
		err = err2
	}
	if err == nil {
		w.acknowledge(changed...)
	}
	return err
}
