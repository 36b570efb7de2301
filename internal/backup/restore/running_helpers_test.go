package restore_test

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/backup/restore"
	"klogfs/internal/backup/restore/replay"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/login"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/serve"
	"klogfs/internal/source/local"
	"klogfs/internal/source/open"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/check"
	"klogfs/logstore/config"
)

// server is a running cluster: klogfs serve, with a real client. Tests with Kafka's brokers are in internal/test/interop.
type server struct {
	*cluster.Client
	t        *testing.T
	store    *logstore.Store
	stateDir string
}

func newServer(t *testing.T) *server { return newServerWith(t, nil) }

func newServerWith(t *testing.T, properties config.Server) *server {
	s := &server{t: t, store: teststore.Open(t, t.TempDir(), logstore.Options{Config: properties}), stateDir: t.TempDir()}
	log := slog.New(slog.DiscardHandler)
	stored, err := open.StoredOf(local.New(s.store), log)
	s.must(err)
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	s.must(err)
	var serving sync.WaitGroup
	opts := serve.Options{Listeners: serve.Direct(l), AllowDelete: true, Limits: serve.DefaultLimits, Log: log}
	serving.Go(func() { serve.New(stored, opts).Serve(t.Context()) })
	t.Cleanup(func() {
		serving.Wait()
		s.must(stored.Close())
	})
	s.Client, err = cluster.Dial(t.Context(), []string{l.Addr().String()}, login.Config{})
	s.must(err)
	t.Cleanup(s.Close)
	return s
}

func (s *server) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// topics returns the names of the cluster's topics, without __consumer_offsets. The server creates that in the background
// once a client asks for a group, as even a dry run does.
func (s *server) topics() (names []string) {
	for _, topic := range s.store.Topics() {
		if topic.Name != naming.GroupsTopic {
			names = append(names, topic.Name)
		}
	}
	return names
}

// attempt is one run of a restore into a server.
type attempt struct {
	restore.Options
	running restore.RunningOptions
	// ctx and command may be empty.
	ctx     context.Context
	command string
}

// acceptingOpen is an attempt for a backup that ends within a transaction.
var acceptingOpen = attempt{Options: restore.Options{AcceptLoss: true}}

// outcome is what an attempt has done.
type outcome struct {
	*restore.RunningReport
	*result
	journal string // its directory
}

func (s *server) try(backup string, a attempt) outcome {
	s.t.Helper()
	openJournal := replay.OpenJournal
	if a.running.CatchUp {
		openJournal = replay.OpenMove
	}
	journal, err := openJournal(s.stateDir, s.ID(), a.command, a.running.DryRun)
	s.must(err)
	defer func() { s.must(journal.Close()) }()
	o := outcome{result: &result{t: s.t}, journal: journal.Dir}
	var mu sync.Mutex
	a.Backup = append([]string{backup}, a.Backup...)
	a.Warn = func(message string) {
		mu.Lock()
		defer mu.Unlock()
		o.messages += message + "\n"
	}
	a.Damaged = func(f check.Finding) { a.Warn("damage: " + f.Path()) }
	a.Progress = func(string) (func(int64, int64), func()) { return nil, func() {} }
	a.running.Cluster, a.running.Timeout = cmp.Or(a.running.Cluster, replay.Cluster(s.Client)), cmp.Or(a.running.Timeout, time.Minute)
	if o.RunningReport, o.err = restore.IntoCluster(cmp.Or(a.ctx, s.t.Context()), a.Options, a.running, journal); o.err == nil && !a.running.DryRun {
		s.must(journal.Finish())
	}
	return o
}

func (s *server) restore(backup string, a attempt) outcome {
	s.t.Helper()
	o := s.try(backup, a)
	if o.err != nil {
		s.t.Fatalf("%v\n%s", o.err, o.messages)
	}
	return o
}

func (s *server) refuses(backup string, a attempt, reason string) outcome {
	s.t.Helper()
	o := s.try(backup, a)
	if o.err == nil || !strings.Contains(o.err.Error(), reason) {
		s.t.Fatalf("got %v, want an error with %q\n%s", o.err, reason, o.messages)
	}
	return o
}

// batches returns the batches of a partition.
func (s *server) batches(partition string) (all [][]byte) {
	s.t.Helper()
	for _, segment := range teststore.Partition(s.t, s.store, partition).Segments() {
		log := make([]byte, segment.Size())
		s.must(segment.ReadFull(log, 0))
		for _, b := range batch.All(log) {
			all = append(all, b)
		}
	}
	return all
}

// records returns the description of each record of a partition. The index is its offset.
func (s *server) records(partition string) (all []string) {
	s.t.Helper()
	for _, b := range s.batches(partition) {
		eachRecord(s.t, b, func(r *batch.Record) { all = append(all, describe(r)) })
	}
	return all
}

func eachRecord(t *testing.T, b []byte, visit func(*batch.Record)) {
	t.Helper()
	var d batch.Decoding
	if err := d.Decoder.Decode(b, &d.Records); err != nil {
		t.Fatal(err)
	}
	for r := (batch.Record{}); d.Records.Next(&r); {
		visit(&r)
	}
}

// describe returns everything about a record except its offset.
func describe(r *batch.Record) string {
	return fmt.Sprintf("%d %q %t %q %t %q", r.Timestamp, r.Key, r.Key == nil, r.Value, r.Value == nil, r.AppendHeaders(nil))
}

// config returns the keys that were set for a topic.
func (s *server) config(topic string) string {
	s.t.Helper()
	c, err := s.TopicConfig(s.t.Context(), s.Seeds()[0], topic)
	s.must(err)
	return strings.TrimPrefix(fmt.Sprint(c.Own), "map")
}

// flaky is a cluster with faults. Each function may be nil.
type flaky struct {
	replay.Cluster
	// produce replaces SendMany, and waits for the results. It can call send.
	produce func(appends []cluster.Append, send func([]cluster.Append) [][]cluster.Produced) [][]cluster.Produced
	// refuse returns an error for a setting that the cluster doesn't accept.
	refuse func(key, value string) error
	// commit is called before a group's offsets are committed.
	commit func(group string) error
}

// settled is a batch whose result is known.
type settled cluster.Produced

func (s settled) Wait() cluster.Produced { return cluster.Produced(s) }

func (f *flaky) SendMany(ctx context.Context, appends []cluster.Append) [][]cluster.Sending {
	if f.produce == nil {
		return f.Cluster.SendMany(ctx, appends)
	}
	var results [][]cluster.Produced
	if ctx.Err() != nil || slices.ContainsFunc(appends, func(a cluster.Append) bool { return a.After != nil && a.After.Wait().Err != nil }) {
		results = allFail(appends, cluster.ErrNoLeader) // as on a connection that has ended
	} else {
		results = f.produce(appends, func(appends []cluster.Append) [][]cluster.Produced {
			return convert(f.Cluster.SendMany(context.WithoutCancel(ctx), appends), cluster.Sending.Wait)
		})
	}
	return convert(results, func(p cluster.Produced) cluster.Sending { return settled(p) })
}

func convert[From, To any](lists [][]From, f func(From) To) [][]To {
	converted := make([][]To, len(lists))
	for i, list := range lists {
		for _, element := range list {
			converted[i] = append(converted[i], f(element))
		}
	}
	return converted
}

func (f *flaky) CreateTopics(ctx context.Context, b cluster.Broker, topics []cluster.NewTopic, onlyCheck bool) (map[string]error, error) {
	refused := map[string]error{}
	topics = slices.DeleteFunc(slices.Clone(topics), func(t cluster.NewTopic) bool {
		for key, value := range t.Config {
			if f.refuse != nil && f.refuse(key, value) != nil {
				refused[t.Name] = f.refuse(key, value)
			}
		}
		return refused[t.Name] != nil
	})
	failed, err := f.Cluster.CreateTopics(ctx, b, topics, onlyCheck)
	maps.Copy(refused, failed)
	return refused, err
}

func (f *flaky) CommitOffsets(ctx context.Context, group string, offsets []cluster.GroupOffset) error {
	if f.commit != nil && f.commit(group) != nil {
		return f.commit(group)
	}
	return f.Cluster.CommitOffsets(ctx, group, offsets)
}

// allFail returns the same error for all batches.
func allFail(appends []cluster.Append, err error) (results [][]cluster.Produced) {
	for _, a := range appends {
		results = append(results, slices.Repeat([]cluster.Produced{{Err: err}}, len(a.Batches)))
	}
	return results
}

// via returns an attempt that uses another cluster.
func via(c replay.Cluster) attempt {
	return attempt{running: restore.RunningOptions{Options: replay.Options{Cluster: c}}}
}

// sendFunc sends batches to the server.
type sendFunc = func([]cluster.Append) [][]cluster.Produced
