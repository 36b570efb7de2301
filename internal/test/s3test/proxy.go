package s3test

import (
	"cmp"
	"io"
	"log"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"klogfs/internal/base/timelimit"
)

// Fault says what happens to a request. The zero value lets it pass.
type Fault struct {
	// Status refuses the request before the server sees it. Code, Message and Header are optional.
	Status        int
	Code, Message string
	Header        http.Header
	// Body takes the place of the server's answer, with status 200.
	Body string
	// Reset closes the connection before the server sees the request. Hang keeps it open until the client gives up.
	Reset, Hang bool

	// After is called when the server has acted, before the client gets the answer.
	After func()
	// DropAnswer closes the connection after the server has acted.
	DropAnswer bool
	// CutBody sends half of the answer's body, and closes the connection. StallBody keeps it open instead.
	CutBody, StallBody bool
	// IgnoreRange asks the server in Go for the whole object.
	IgnoreRange bool
}

// Proxy is a handler that counts requests, delays them, and makes them fail.
type Proxy struct {
	counter
	next  http.Handler
	delay atomic.Int64
	down  atomic.Bool
	hook  atomic.Pointer[func(Request) Fault]
}

// NewProxy returns a proxy for a server. It keeps the Host header, which is signed.
func NewProxy(server *url.URL) *Proxy {
	return &Proxy{next: &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(server)
			r.Out.Host = r.In.Host
		},
		Transport:  &http.Transport{MaxIdleConnsPerHost: 128, DisableCompression: true},
		BufferPool: new(bufferPool),
		ErrorLog:   log.New(io.Discard, "", 0), // clients are killed on purpose
	}}
}

// SetDelay makes each request wait.
func (p *Proxy) SetDelay(d time.Duration) { p.delay.Store(int64(d)) }

// SetDown begins or ends an outage, in which each connection is closed without an answer.
func (p *Proxy) SetDown(down bool) { p.down.Store(down) }

// SetHook sets a function that is called before each request reaches the server, possibly concurrently. It may block, or be nil.
func (p *Proxy) SetHook(hook func(Request) Fault) { p.hook.Store(&hook) }

// ServeHTTP implements http.Handler.
func (p *Proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	request := p.begin(classify(r))
	var fault Fault
	if hook := p.hook.Load(); hook != nil && *hook != nil {
		fault = (*hook)(request)
	}
	err := timelimit.Sleep(r.Context(), time.Duration(p.delay.Load()))
	switch {
	case err != nil, fault.Reset, p.down.Load():
		panic(http.ErrAbortHandler)
	case fault.Hang:
		hang(r)
	case fault.Status != 0:
		_, _ = io.Copy(io.Discard, r.Body) // a client that has gone needs no answer
		maps.Copy(w.Header(), fault.Header)
		refuse(w, fault.Status, cmp.Or(fault.Code, usualCodes[fault.Status], "Refused"), fault.Message)
		return
	case fault.Body != "":
		_, _ = io.WriteString(w, fault.Body) // the client may have gone
		return
	case fault.IgnoreRange:
		r.Header.Del("Range")
	}
	if request.Kind == Put {
		p.transferred(r.ContentLength, 0)
	}
	if request.Kind == Get {
		w = &countingWriter{ResponseWriter: w, counter: &p.counter}
	}
	if fault.After == nil && !fault.DropAnswer && !fault.CutBody && !fault.StallBody {
		p.next.ServeHTTP(w, r)
		return
	}
	answer := httptest.NewRecorder()
	p.next.ServeHTTP(answer, r)
	fault.deliver(w, r, answer)
}

var usualCodes = map[int]string{
	http.StatusForbidden:           "AccessDenied",
	http.StatusConflict:            "ConditionalRequestConflict",
	http.StatusInternalServerError: "InternalError",
	http.StatusNotImplemented:      "NotImplemented",
	http.StatusServiceUnavailable:  "SlowDown",
}

func (f *Fault) deliver(w http.ResponseWriter, r *http.Request, answer *httptest.ResponseRecorder) {
	if f.After != nil {
		f.After()
	}
	if f.DropAnswer {
		panic(http.ErrAbortHandler)
	}
	maps.Copy(w.Header(), answer.Header())
	w.WriteHeader(answer.Code)
	body := answer.Body.Bytes()
	// A client that has gone needs no answer.
	if !f.CutBody && !f.StallBody {
		_, _ = w.Write(body)
		return
	}
	_, _ = w.Write(body[:len(body)/2])
	_ = http.NewResponseController(w).Flush()
	if f.StallBody {
		hang(r)
	}
	panic(http.ErrAbortHandler)
}

// hang ends a request when its client has gone. The server notices that only after the body.
func hang(r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	<-r.Context().Done()
	panic(http.ErrAbortHandler)
}

func classify(r *http.Request) (Kind, string) {
	_, key, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	query := r.URL.Query()
	isGet := r.Method == http.MethodGet
	isPut := r.Method == http.MethodPut
	switch {
	case query.Has("list-type"):
		return List, query.Get("prefix")
	case query.Has("versions"):
		return Versions, query.Get("prefix")
	case query.Has("object-lock") && isGet:
		return LockConfig, ""
	case query.Has("lifecycle"):
		return Lifecycle, ""
	case query.Has("delete"), r.Method == http.MethodDelete:
		return Delete, key
	case query.Has("retention") && isPut:
		return Lock, key
	case query.Has("retention"), key == "":
		return Other, key
	case isGet:
		return Get, key
	case isPut:
		return Put, key
	}
	return Other, key
}

type countingWriter struct {
	http.ResponseWriter
	counter *counter
}

func (w *countingWriter) Write(p []byte) (int, error) {
	w.counter.transferred(0, int64(len(p)))
	return w.ResponseWriter.Write(p)
}

func (w *countingWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// bufferPool has large buffers, so that the proxy takes little from a benchmark.
type bufferPool struct{ pool sync.Pool }

// Get implements httputil.BufferPool.
func (b *bufferPool) Get() []byte {
	if buffer, ok := b.pool.Get().(*[]byte); ok {
		return *buffer
	}
	return make([]byte, 256<<10)
}

// Put implements httputil.BufferPool.
func (b *bufferPool) Put(buffer []byte) { b.pool.Put(&buffer) }
