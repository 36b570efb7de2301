package serve

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/serve/group"
	"klogfs/internal/source"
	"klogfs/internal/source/open"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/config"
)

func TestMain(m *testing.M) { fixture.Main(m) }

// testServer is a server on a free loopback port.
type testServer struct {
	*Server
	tb  testing.TB
	log fixture.Buffer
	// stop ends the server, and waits for it. close also closes its source.
	stop, close func()
}

// start serves log directories for reading until the test ends. Limits that are 0 get their defaults.
func start(tb testing.TB, opts Options, dirs ...string) *testServer {
	tb.Helper()
	return startWith(tb, opts, logstore.Options{ReadOnly: true}, dirs...)
}

// startStore is like start, for a new store that clients can write to. Each property is key=value.
func startStore(tb testing.TB, opts Options, properties ...string) *testServer {
	tb.Helper()
	dir, server := tb.TempDir(), config.Server{config.OffsetsPartitions: "1", config.TransactionsPartitions: "2"}
	for _, property := range properties {
		key, value, _ := strings.Cut(property, "=")
		server[key] = value
	}
	teststore.Close(tb, teststore.Open(tb, dir, logstore.Options{}))
	return startWith(tb, opts, logstore.Options{Config: server}, dir)
}

// restart stops the server cleanly, and starts another one on its store.
func (s *testServer) restart() *testServer {
	s.tb.Helper()
	s.close()
	return startWith(s.tb, s.Options, logstore.Options{Config: s.writer.TopicDefaults()}, s.source.Info().LogDirs...)
}

func startWith(tb testing.TB, opts Options, store logstore.Options, dirs ...string) *testServer {
	tb.Helper()
	s := &testServer{tb: tb}
	store.Log = s.log.Logger()
	stored, err := open.Stored(dirs, "", store)
	if err != nil {
		tb.Fatal(err)
	}
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		tb.Fatal(err)
	}
	d := DefaultLimits
	opts.Limits = Limits{cmp.Or(opts.Connections, d.Connections), cmp.Or(opts.RequestBytes, d.RequestBytes), cmp.Or(opts.Memory, d.Memory), cmp.Or(opts.Idle, d.Idle)}
	opts.Listeners = Direct(l)
	opts.Log = s.log.Logger()
	s.Server = New(stored, opts)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { s.Serve(ctx) })
	s.stop = func() { cancel(); running.Wait() }
	s.close = sync.OnceFunc(func() {
		s.stop()
		if err := stored.Close(); err != nil {
			tb.Error(err)
		}
		if log := s.log.String(); strings.Contains(log, errBug.message) || s.memory.inUse() != 0 {
			tb.Errorf("%d bytes of memory are still taken; the log ends with\n%s", s.memory.inUse(), log[max(0, len(log)-4000):])
		}
	})
	tb.Cleanup(s.close)
	return s
}

// client returns a franz-go client.
func (s *testServer) client(opts ...kgo.Opt) *kgo.Client {
	s.tb.Helper()
	client, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(s.Address()), kgo.FetchMaxWait(100 * time.Millisecond)}, opts...)...)
	if err != nil {
		s.tb.Fatal(err)
	}
	s.tb.Cleanup(client.Close)
	return client
}

// awaitLog waits until the server has logged a text.
func (s *testServer) awaitLog(text string) {
	s.tb.Helper()
	fixture.Until(s.tb, func() error {
		if s.log.Count(text) == 0 {
			return errors.New("the log lacks " + text + ":\n" + s.log.String())
		}
		return nil
	})
}

// wire is a connection on which a test sends exactly what it wants.
type wire struct {
	net.Conn
	tb testing.TB
}

func (s *testServer) dial() wire {
	s.tb.Helper()
	c, err := net.Dial("tcp", s.Address())
	if err != nil {
		s.tb.Fatal(err)
	}
	s.tb.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(2 * time.Minute))
	return wire{c, s.tb}
}

func encodeRequest(req kmsg.Request) []byte {
	return kmsg.NewRequestFormatter(kmsg.FormatterClientID("test")).AppendRequest(nil, req, 7)
}

func (w wire) send(b []byte) {
	w.tb.Helper()
	if _, err := w.Write(b); err != nil {
		w.tb.Fatal(err)
	}
}

// frame returns the next response without its size.
func (w wire) frame() ([]byte, error) {
	var size uint32
	if err := binary.Read(w, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	b := make([]byte, size)
	_, err := io.ReadFull(w, b)
	return b, err
}

// receive reads the response to a request. Encoded again, it must have the same bytes.
func receive[R kmsg.Response](w wire, req kmsg.Request) R {
	w.tb.Helper()
	b, err := w.frame()
	if err != nil {
		w.tb.Fatalf("%s: %v", kmsg.NameForKey(req.Key()), err)
	}
	if b = b[4:]; req.IsFlexible() && req.Key() != apiVersionsKey {
		b = b[1:]
	}
	resp := req.ResponseKind()
	if err := resp.ReadFrom(b); err != nil {
		w.tb.Fatalf("version %d of %s: %v", req.GetVersion(), kmsg.NameForKey(req.Key()), err)
	}
	if again := resp.AppendTo(nil); len(again) != len(b) {
		w.tb.Fatalf("version %d of %s has %d bytes, but %d as kmsg encodes it", req.GetVersion(), kmsg.NameForKey(req.Key()), len(b), len(again))
	}
	return resp.(R)
}

func ask[R kmsg.Response](w wire, req kmsg.Request) R {
	w.tb.Helper()
	w.send(encodeRequest(req))
	return receive[R](w, req)
}

// checkWorks checks that the server answers.
func (w wire) checkWorks() {
	w.tb.Helper()
	if resp := ask[*kmsg.MetadataResponse](w, &kmsg.MetadataRequest{Version: 1}); len(resp.Brokers) != 1 {
		w.tb.Fatalf("brokers: %v", resp.Brokers)
	}
}

// checkClosed checks that the server closes the connection without an answer.
func (w wire) checkClosed() {
	w.tb.Helper()
	b, err := w.frame()
	if timeout, ok := errors.AsType[net.Error](err); err == nil || ok && timeout.Timeout() {
		w.tb.Fatalf("the connection is still open: %d bytes, %v", len(b), err)
	}
}

// fetchRequest returns a request for partition 0 of a topic, which doesn't wait.
func fetchRequest(topic string, offset int64) *kmsg.FetchRequest {
	req, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	p.FetchOffset, p.PartitionMaxBytes = offset, 1<<20
	req.Version, req.MinBytes = withTags, 1
	req.Topics = []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	return req
}

func (w wire) fetch(req *kmsg.FetchRequest) kmsg.FetchResponseTopicPartition {
	w.tb.Helper()
	return ask[*kmsg.FetchResponse](w, req).Topics[0].Partitions[0]
}

func checkCode(tb testing.TB, what string, got int16, want error) {
	tb.Helper()
	if err := kerr.ErrorForCode(got); !errors.Is(err, want) {
		tb.Errorf("%s: got %v, want %v", what, err, want)
	}
}

// consume returns the next n records of a client.
func consume(tb testing.TB, client *kgo.Client, n int) (records []*kgo.Record) {
	tb.Helper()
	ctx, cancel := context.WithTimeout(tb.Context(), 2*time.Minute)
	defer cancel()
	for len(records) < n {
		fetches := client.PollRecords(ctx, n-len(records))
		if err := fetches.Err(); err != nil {
			tb.Fatalf("after %d of %d records: %v", len(records), n, err)
		}
		records = append(records, fetches.Records()...)
	}
	return records
}

// TestNewerClient checks that a client with a newer ApiVersions is told which version to use, in version 0.
func TestNewerClient(t *testing.T) {
	w := start(t, Options{}, fixture.Unpack(t, "killed")).dial()
	b := encodeRequest(&kmsg.ApiVersionsRequest{Version: 4})
	b[7] = 99
	w.send(b)
	resp := receive[*kmsg.ApiVersionsResponse](w, &kmsg.ApiVersionsRequest{})
	checkCode(t, "ApiVersions", resp.ErrorCode, kerr.UnsupportedVersion)
	if len(resp.ApiKeys) != 1 || resp.ApiKeys[0].MaxVersion != 5 {
		t.Errorf("versions: %+v", resp.ApiKeys)
	}
	w.checkWorks()
}

// TestStopEndsWaitingRequests stops the server during a long poll, a rebalance and half a request.
func TestStopEndsWaitingRequests(t *testing.T) {
	s := start(t, Options{}, fixture.Unpack(t, "logs"))
	poll := fetchRequest("empty", 0)
	poll.MaxWaitMillis = 1 << 30
	join := &kmsg.JoinGroupRequest{
		Version: 1, Group: "g", SessionTimeoutMillis: 600_000, RebalanceTimeoutMillis: 600_000, ProtocolType: "consumer",
		Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range"}},
	}
	ask[*kmsg.JoinGroupResponse](s.dial(), join)
	waiting := []wire{s.dial(), s.dial(), s.dial()}
	for i, b := range [][]byte{encodeRequest(poll), encodeRequest(join), encodeRequest(join)[:20]} {
		waiting[i].send(b)
	}
	fixture.Eventually(t, func() bool { return s.Status().Groups[0].Members == 2 && s.counted.requests[kmsg.Fetch].Load() == 1 })
	s.stop()
	for _, w := range waiting[1:] { // the poll may get an empty answer
		w.checkClosed()
	}
}

// FuzzRequest sends any bytes as a request. The server must answer or close the connection, and must not panic.
func FuzzRequest(f *testing.F) {
	fuzzRequests(f, start(f, Options{Limits: Limits{Memory: 16 << 20}}, fixture.Unpack(f, "killed")))
}

// FuzzStoreRequest is like FuzzRequest, for a store that clients can change.
func FuzzStoreRequest(f *testing.F) {
	s := startStore(f, Options{Limits: Limits{Memory: 16 << 20}, AllowDelete: true}, "auto.create.topics.enable=false")
	s.createTopic("killed", 2)
	f.Add(encodeRequest(produceRequest("killed", 1, sent(f, nil, false, "a", "b")))[4:])
	f.Add(encodeRequest(&kmsg.InitProducerIDRequest{Version: 4, TransactionalID: new("a"), TransactionTimeoutMillis: 1, ProducerID: -1})[4:])
	fuzzRequests(f, s)
}

func fuzzRequests(f *testing.F, s *testServer) {
	f.Helper()
	for key := range int16(kmsg.MaxKey + 1) {
		for _, version := range []int16{apis[key].least, kmsg.RequestForKey(key).MaxVersion()} {
			f.Add(encodeRequest(filled(header{key: key, version: version}.request(), "", 2, false))[4:])
		}
	}
	f.Add(encodeRequest(fetchRequest("killed", 3))[4:])
	last := encodeRequest(&kmsg.ApiVersionsRequest{})
	f.Fuzz(func(t *testing.T, request []byte) {
		h, body, err := parseHeader(request)
		if waits := []int16{int16(kmsg.JoinGroup), int16(kmsg.SyncGroup)}; err == nil && slices.Contains(waits, h.key) {
			s.mu.Lock() // without other members, nothing is to wait for
			s.groups = group.New(s.Log, nil, nil, func() *source.Catalog { return s.source.Catalog(false) })
			s.mu.Unlock()
		} else if req := kmsg.NewPtrFetchRequest(); err == nil && h.key == req.Key() {
			if req.Version = h.version; req.ReadFrom(body) == nil && req.MaxWaitMillis > 0 {
				req.MaxWaitMillis = 1
				request = encodeRequest(req)[4:]
			}
		}
		w := (&testServer{Server: s.Server, tb: t}).dial()
		w.Conn.(*net.TCPConn).SetLinger(0) // or the ports run out
		w.Write(slices.Concat(binary.BigEndian.AppendUint32(nil, uint32(len(request))), request, last))
		w.Conn.(*net.TCPConn).CloseWrite()
		answers, err := io.ReadAll(w)
		if timeout, ok := errors.AsType[net.Error](err); ok && timeout.Timeout() {
			t.Fatal(err)
		}
		for r := bytes.NewBuffer(answers); err == nil && r.Len() > 0; {
			if size := int(binary.BigEndian.Uint32(r.Next(4))); len(r.Next(size)) != size {
				t.Fatalf("a response lacks some of its %d bytes", size)
			}
		}
		fixture.Eventually(t, func() bool { return s.endpoint().Connections == 0 })
		if log := s.log.Take(); strings.Contains(log, errBug.message) {
			t.Fatal(log)
		}
	})
}
