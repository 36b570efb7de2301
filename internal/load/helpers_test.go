package load

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"

	"klogfs/batch"
	"klogfs/internal/base/diagnose"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/config"
	"klogfs/logstore/format"
	"klogfs/logstore/produce"
	"klogfs/logstore/segment"
)

func TestMain(m *testing.M) { fixture.Main(m) }

// fakeLog is a partition that keeps each record as key=value, or only its value if it has no key.
type fakeLog struct {
	config config.Topic
	// If err is set, the log returns it once it has room batches.
	room int
	err  error
	// stored is called after each write, unless it is nil.
	stored func()

	records []string
	batches int
}

func (l *fakeLog) Encoding() produce.Encoding {
	return produce.Encoding{Config: &l.config, Now: 1_800_000_000_000}
}

func (*fakeLog) CheckRoom(int64) error { return nil }

func (l *fakeLog) StoreBatches(_ context.Context, data []byte, batches []segment.Batch, _ int64) (int, error) {
	d := batch.NewDecoding()
	defer d.Release()
	for i, b := range batches {
		if l.err != nil && l.batches == l.room {
			return i, l.err
		}
		if err := d.Decoder.Decode(data[:b.Size], &d.Records); err != nil {
			return i, err
		}
		for r := (batch.Record{}); d.Records.Next(&r); {
			text := string(r.Value)
			if r.Value == nil {
				text = "NULL"
			}
			if r.Key != nil {
				text = string(r.Key) + "=" + text
			}
			l.records = append(l.records, text)
		}
		data, l.batches = data[b.Size:], l.batches+1
	}
	if l.stored != nil {
		l.stored()
	}
	return len(batches), nil
}

// fakeTopic gives records without a key to its first partition.
type fakeTopic struct {
	logs    []*fakeLog
	syncErr error
	mu      sync.Mutex
	syncs   int
}

func newTopic(partitions int, settings map[string]string) *fakeTopic {
	t := &fakeTopic{}
	for range partitions {
		t.logs = append(t.logs, &fakeLog{config: config.NewTopic(nil, settings, batch.CodecNone)})
	}
	return t
}

func (t *fakeTopic) Choose(int) (parts []produce.Log, keyless int, _ error) {
	for _, l := range t.logs {
		parts = append(parts, l)
	}
	return parts, 0, nil
}

func (t *fakeTopic) Sync() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.syncs++
	return t.syncErr
}

// String returns the records of all partitions, with a bar between them.
func (t *fakeTopic) String() string {
	var all []string
	for _, l := range t.logs {
		all = append(all, l.records...)
	}
	return strings.Join(all, "|")
}

// schemaFor is an Encoder that stores JSON as it is, if it can be decoded as a T.
type schemaFor[T any] struct{ format.Encoder }

func (schemaFor[T]) EncodeValue(buf []byte, r *format.ProducerRecord, line []byte) ([]byte, error) {
	err := json.Unmarshal(line, new(T))
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return buf, errors.New("unexpected " + wrong.Value)
	} else if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return buf, diagnose.At(int(syntax.Offset)-1, "invalid JSON")
	}
	buf = append(buf, line...)
	r.Value = buf[len(buf)-len(line):]
	return buf, err
}

// attempt is one load. Only the inputs must be set.
type attempt struct {
	Options
	to         *fakeTopic
	blockBytes int
	// messages has the warnings and the bad lines.
	messages []string
}

// run loads inputs with the names a, b and so on. It returns the error and the result as the command prints them.
func (a *attempt) run(ctx context.Context, readers ...io.Reader) (string, Result, error) {
	var inputs []*Input
	for i, r := range readers {
		inputs = append(inputs, &Input{name: string(rune('a' + i)), stdin: r})
	}
	a.to = cmp.Or(a.to, newTopic(1, nil))
	a.Warn = func(message string) { a.messages = append(a.messages, message) }
	a.BadLine = func(err error) { a.Warn(err.Error()) }
	r, err := run(ctx, &topic{Destination: a.to, name: "t", only: a.Partition, config: &a.to.logs[0].config}, inputs, a.Options, cmp.Or(a.blockBytes, 64<<10))
	if err != nil {
		return fmt.Sprintf("%v; %v", err, r), r, err
	}
	return "", r, nil
}

func (a *attempt) load(t *testing.T, texts ...string) string {
	var readers []io.Reader
	for _, text := range texts {
		readers = append(readers, strings.NewReader(text))
	}
	message, _, _ := a.run(t.Context(), readers...)
	return message
}

// checkMessage compares a text with a pattern, in which … stands for any text.
func checkMessage(t *testing.T, got, pattern string) {
	t.Helper()
	parts := strings.Split(pattern, "…")
	rest, ok := strings.CutPrefix(got, parts[0])
	for _, part := range parts[1:] {
		_, after, found := strings.Cut(rest, part)
		rest, ok = after, ok && found
	}
	if !ok || rest != "" && !strings.HasSuffix(pattern, "…") {
		t.Errorf("got  %s\nwant %s", got, pattern)
	}
}
