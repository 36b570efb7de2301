package kafkatest

import (
	"maps"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Traffic is what has gone through a Proxy.
type Traffic struct {
	Logins, RefusedLogins int
	// LargestRequest is in bytes, without the four of the size.
	LargestRequest int
	// AnswerBytes is the size of all answers.
	AnswerBytes int
	// Losses counts the connections that have lost answers.
	Losses int
	// Requests counts those of each kind that the broker has got, and Throttled adds up the throttle_time_ms of their answers.
	Requests  map[kmsg.Key]int
	Throttled map[kmsg.Key]time.Duration
}

// Meter counts the traffic of a Proxy. The zero value is ready, and a nil Meter counts nothing. It is safe for concurrent use.
type Meter struct {
	mu      sync.Mutex
	traffic Traffic
}

// Traffic returns the counts so far.
func (m *Meter) Traffic() Traffic {
	m.mu.Lock()
	defer m.mu.Unlock()
	t := m.traffic
	t.Requests = maps.Clone(t.Requests)
	t.Throttled = maps.Clone(t.Throttled)
	return t
}

func (m *Meter) update(change func(*Traffic)) {
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.traffic.Requests == nil {
		m.traffic.Requests = map[kmsg.Key]int{}
		m.traffic.Throttled = map[kmsg.Key]time.Duration{}
	}
	change(&m.traffic)
}

func (m *Meter) addSize(size int) {
	m.update(func(t *Traffic) { t.LargestRequest = max(t.LargestRequest, size) })
}

func (m *Meter) addLoss() {
	m.update(func(t *Traffic) { t.Losses++ })
}

func (m *Meter) addLogin(admitted bool) {
	m.update(func(t *Traffic) {
		if admitted {
			t.Logins++
		} else {
			t.RefusedLogins++
		}
	})
}

func (m *Meter) addRequest(req kmsg.Request) {
	m.update(func(t *Traffic) { t.Requests[kmsg.Key(req.Key())]++ })
}

func (m *Meter) addAnswer(req kmsg.Request, answer []byte) {
	m.update(func(t *Traffic) {
		t.AnswerBytes += len(answer)
		if wait := throttleTime(req, answer); wait > 0 {
			t.Throttled[kmsg.Key(req.Key())] += wait
		}
	})
}

// throttleTime returns the throttle_time_ms of an answer, or 0 if it has none.
func throttleTime(req kmsg.Request, answer []byte) time.Duration {
	resp := req.ResponseKind()
	in := kbin.Reader{Src: answer[8:]}
	if resp.IsFlexible() && resp.Key() != kmsg.ApiVersions.Int16() {
		kmsg.SkipTags(&in)
	}
	throttled, ok := resp.(kmsg.ThrottleResponse)
	if !ok || resp.ReadFrom(in.Src) != nil { // the refusal of a version has another format
		return 0
	}
	millis, _ := throttled.Throttle()
	return time.Duration(millis) * time.Millisecond
}
