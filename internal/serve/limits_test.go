package serve

import (
	"encoding/binary"
	"fmt"
	"net"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
)

// filled gives the array with a name n elements, and the others one. Without a name, all get n. The elements may get a tag.
func filled(req kmsg.Request, name string, n int, tagged bool) kmsg.Request {
	var fill func(v reflect.Value, path string)
	fill = func(v reflect.Value, path string) {
		switch {
		case v.Type() == reflect.TypeFor[kmsg.Tags]():
			if tagged {
				v.Addr().Interface().(*kmsg.Tags).Set(99, nil)
			}
		case v.Kind() == reflect.Struct:
			for field, value := range v.Fields() {
				fill(value, path+"."+field.Name)
			}
		case v.Kind() == reflect.Slice && v.Type().Elem().Kind() != reflect.Uint8 && (name == "" || strings.HasPrefix(name, path)):
			size := 1
			if name == "" || name == path {
				size = n
			}
			v.Set(reflect.MakeSlice(v.Type(), size, size))
			for i := range size {
				fill(v.Index(i), path)
			}
		}
	}
	fill(reflect.ValueOf(req).Elem(), "")
	return req
}

// arrays returns the names of all arrays in a type, for filled.
func arrays(t reflect.Type, path string) (names []string) {
	switch t.Kind() {
	case reflect.Struct:
		for field := range t.Fields() {
			names = append(names, arrays(field.Type, path+"."+field.Name)...)
		}
	case reflect.Slice:
		return append(arrays(t.Elem(), path), path)
	default:
	}
	return names
}

// TestDecodingStaysInItsMemory decodes requests that are made to grow most: each array with many of the smallest elements.
func TestDecodingStaysInItsMemory(t *testing.T) {
	s := start(t, Options{}, testbatch.Broker(t, map[int64][]byte{0: nil}))
	c, measured := &conn{Server: s.Server, ctx: t.Context(), login: login{done: true}}, 0
	for key := range int16(kmsg.MaxKey + 1) {
		newest := kmsg.RequestForKey(key).MaxVersion()
		for version := fixture.Size(newest, 0); version <= newest; version++ {
			h := header{key: key, version: version}
			for _, name := range arrays(reflect.TypeOf(h.request()).Elem(), "") {
				body := filled(h.request(), name, 2000, true).AppendTo(nil)
				if len(body) <= smallRequest { // this version lacks the array
					continue
				}
				var before, after runtime.MemStats
				runtime.ReadMemStats(&before)
				_, err := c.decode(h, body)
				runtime.ReadMemStats(&after)
				if got := int64(after.TotalAlloc - before.TotalAlloc); err != nil || got > s.memory.inUse() {
					t.Errorf("%s of %s %d: took %d bytes, but has reserved %d: %v", name, kmsg.NameForKey(key), version, got, s.memory.inUse(), err)
				}
				s.memory.release(c, 0)
				measured++
			}
		}
	}
	if measured < 100 {
		t.Errorf("only %d arrays were measured", measured)
	}
}

func announce(size int, key kmsg.Key) []byte {
	return binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint32(nil, uint32(size)), uint16(key))
}

func TestBadRequestsCloseTheConnection(t *testing.T) {
	s := start(t, Options{Limits: Limits{RequestBytes: 5 << 20, Memory: 16 << 20}}, fixture.Unpack(t, "killed"))
	cut := encodeRequest(fetchRequest("killed", 0))[:30]
	binary.BigEndian.PutUint32(cut, 26)
	for message, request := range map[string][]byte{
		"5242881 bytes, but the limit is 5242880: raise --max-request-size": announce(5<<20+1, kmsg.Produce),
		"65537 bytes, but the limit is 65536: raise --request-memory":       announce(64<<10+1, kmsg.Metadata),
		"4294967295 bytes":                       announce(-1, kmsg.Metadata),
		"too many partitions":                    encodeRequest(filled(&kmsg.ProduceRequest{Version: 9}, ".Topics", 100_000, false)),
		"the client speaks HTTP":                 []byte("GET /metrics HTTP/1.1\r\n\r\n"),
		"the client speaks TLS":                  {22, 3, 1, 2, 0, 1, 0},
		"its header is incomplete":               announce(2, kmsg.Metadata),
		"malformed request: version 12":          cut,
		"the key -1 and the version 0":           {0, 0, 0, 10, 255, 255, 0, 0, 0, 0, 0, 7, 0, 0},
		"acks=0 were refused: klogfs only reads": encodeRequest(produceRequest("killed", 0, nil)),
	} {
		w := s.dial()
		w.send(request)
		w.checkClosed()
		s.awaitLog(message)
	}
	s.dial().checkWorks()
}

func TestLargeProduceIsRefused(t *testing.T) {
	w := start(t, Options{}, fixture.Unpack(t, "killed")).dial()
	for _, version := range []int16{2, 8, 11} {
		req := &kmsg.ProduceRequest{Version: version, Acks: -1, Topics: []kmsg.ProduceRequestTopic{
			{Topic: "killed", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: make([]byte, 10<<20)}}},
		}}
		checkCode(t, "Produce", ask[*kmsg.ProduceResponse](w, req).Topics[0].Partitions[0].ErrorCode, kerr.TopicAuthorizationFailed)
	}
}

// TestSilentClientsGiveWay fills all connections. A new client replaces one that has sent nothing, but none that works.
func TestSilentClientsGiveWay(t *testing.T) {
	s := start(t, Options{Limits: Limits{Connections: 2}}, fixture.Unpack(t, "killed"))
	first := s.dial()
	first.checkWorks()
	silent, second := s.dial(), s.dial()
	second.checkWorks()
	silent.checkClosed()
	s.dial().checkClosed()
	s.awaitLog("raise --max-connections")
	first.checkWorks()
	second.checkWorks()
}

func TestIdleAndStalledConnectionsEnd(t *testing.T) {
	s := start(t, Options{Limits: Limits{Idle: 50 * time.Millisecond}}, fixture.Unpack(t, "killed"))
	s.dial().checkClosed()
	s.awaitLog(errIdle.message)
	fixture.Eventually(t, func() bool { // a slow machine finds the connection idle
		w := s.dial()
		w.Write(announce(100, kmsg.Metadata))
		w.checkClosed()
		return s.log.Count(errStalled.message) > 0
	})
}

// TestStalledRequestsLoseTheirMemory lets clients stop in the middle of requests that need more than all memory.
func TestStalledRequestsLoseTheirMemory(t *testing.T) {
	s := start(t, Options{Limits: Limits{Memory: 16 << 20}}, fixture.Unpack(t, "killed"))
	var sending sync.WaitGroup
	for range 4 {
		w := s.dial()
		sending.Go(func() { w.Write(append(announce(8<<20, kmsg.Produce), make([]byte, 7<<20)...)) })
	}
	fixture.Eventually(t, func() bool { return s.memory.inUse() > 12<<20 })
	s.dial().checkWorks()
	large := filled(&kmsg.MetadataRequest{Version: 1}, ".Topics", 30_000, false)
	fixture.Eventually(t, func() bool { // it may be the oldest at some moment
		if used := s.memory.inUse(); used > s.Memory {
			t.Fatalf("%d bytes are taken", used)
		}
		w := s.dial()
		w.Write(encodeRequest(large))
		_, err := w.frame()
		return err == nil
	})
	s.awaitLog(errNoMemory.message)
	s.stop()
	sending.Wait()
}

// TestDeafClientsHoldUpNobody lets many clients fetch, and never read.
func TestDeafClientsHoldUpNobody(t *testing.T) {
	log := testbatch.Values(t, 0, 1, strings.Repeat("x", 8<<20))
	s := start(t, Options{}, testbatch.Broker(t, map[int64][]byte{0: log}))
	const deaf = 40
	for range deaf {
		w := s.dial()
		w.Conn.(*net.TCPConn).SetReadBuffer(4 << 10)
		w.send(slices.Repeat(encodeRequest(fetchRequest("p", 0)), 3))
	}
	fixture.Eventually(t, func() bool { return s.counted.requests[kmsg.Fetch].Load() >= deaf })
	if got := s.dial().fetch(fetchRequest("p", 0)).RecordBatches; !slices.Equal(got, log) {
		t.Errorf("got %d bytes, want %d", len(got), len(log))
	}
	if n := s.Status().Connections; n != deaf+1 {
		t.Errorf("%d connections are open: the answer has waited for others to end", n)
	}
}

// TestLongPollsKeepLittleMemory checks that a fetch returns what it has reserved for decoding.
func TestLongPollsKeepLittleMemory(t *testing.T) {
	s := start(t, Options{}, testbatch.Broker(t, map[int64][]byte{0: nil}))
	req := fetchRequest("p", 0)
	req.MaxWaitMillis, req.Topics[0].Partitions = 30_000, slices.Repeat(req.Topics[0].Partitions, 1000)
	s.dial().send(encodeRequest(req))
	fixture.Eventually(t, func() bool {
		return s.counted.requests[kmsg.Fetch].Load() == 1 && s.memory.inUse()/1000 == elementBytes+1
	})
}

// TestLongPollsSurviveShortages lets stalled requests use up the memory. Waiting consumers must keep their connections.
func TestLongPollsSurviveShortages(t *testing.T) {
	s := start(t, Options{Limits: Limits{Memory: 16 << 20}}, testbatch.Broker(t, map[int64][]byte{0: nil}))
	req := fetchRequest("p", 0)
	req.MaxWaitMillis, req.Topics[0].Partitions = 30_000, slices.Repeat(req.Topics[0].Partitions, 40)
	const polls = 20
	for range polls {
		s.dial().send(encodeRequest(req))
	}
	fixture.Eventually(t, func() bool { return s.counted.requests[kmsg.Fetch].Load() == polls && s.memory.inUse() < 1<<20 })
	var sending sync.WaitGroup
	for range 3 {
		w := s.dial()
		sending.Go(func() { w.Write(append(announce(8<<20, kmsg.Produce), make([]byte, 7<<20)...)) })
	}
	fixture.Eventually(t, func() bool { return s.log.Count(errNoMemory.message) >= 2 })
	if s.stop(); s.log.Count("client-id=test cause=\""+errNoMemory.message) > 0 {
		t.Errorf("a consumer was disconnected:\n%s", s.log.String())
	}
	sending.Wait()
}

// TestLongPollsGiveWay lets a long poll hold the memory that another request needs. It must get its answer early.
func TestLongPollsGiveWay(t *testing.T) {
	s := start(t, Options{Limits: Limits{Memory: 16 << 20}}, testbatch.Broker(t, map[int64][]byte{0: nil}))
	req, w := fetchRequest("p", 0), s.dial()
	req.MaxWaitMillis, req.Topics[0].Partitions = 30_000, slices.Repeat(req.Topics[0].Partitions, 100)
	w.send(encodeRequest(req))
	fixture.Eventually(t, func() bool { return s.counted.requests[kmsg.Fetch].Load() == 1 && s.memory.inUse() < 100_000 })
	other := &conn{ctx: t.Context()}
	if err := s.memory.take(other, s.Memory); err != nil {
		t.Fatal(err)
	}
	s.memory.release(other, 0)
	receive[*kmsg.FetchResponse](w, req)
}

// TestWaitingResponsesTakeNoMemory lets clients ask for large responses, and never read them.
func TestWaitingResponsesTakeNoMemory(t *testing.T) {
	s := start(t, Options{Limits: Limits{Memory: 16 << 20}}, testbatch.Broker(t, map[int64][]byte{0: nil}))
	w, describe := s.dial(), &kmsg.DescribeGroupsRequest{}
	for i := range 120 {
		name := fmt.Sprint("g", i)
		joined := ask[*kmsg.JoinGroupResponse](w, &kmsg.JoinGroupRequest{
			Group: name, SessionTimeoutMillis: 600_000, ProtocolType: "consumer",
			Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: make([]byte, 50<<10)}},
		})
		ask[*kmsg.SyncGroupResponse](w, &kmsg.SyncGroupRequest{Group: name, Generation: joined.Generation, MemberID: joined.MemberID})
		describe.Groups = append(describe.Groups, name)
	}
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	const deaf = 40
	before := heap()
	for range deaf {
		w := s.dial()
		w.Conn.(*net.TCPConn).SetReadBuffer(4 << 10)
		w.send(encodeRequest(describe))
	}
	fixture.Eventually(t, func() bool { return s.counted.requests[kmsg.DescribeGroups].Load() == deaf && len(s.listing) == 0 })
	w.checkWorks()
	if grown := heap() - before; grown > 4*s.Memory { // all responses have 240 MiB
		t.Errorf("the heap has grown by %d MiB", grown>>20)
	}
}
