package registry

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"

	"klogfs/internal/base/timelimit"
)

// TestSlowClients: connections that send nothing, or only a part of a request, keep no other client out.
func TestSlowClients(t *testing.T) {
	t.Setenv(timelimit.Variable, "1h") // they don't time out
	r := newRig(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	served := make(chan error)
	go func() { served <- r.server.Serve(ctx, l) }()
	send := func(text string) net.Conn {
		conn, err := net.Dial("tcp", l.Addr().String())
		if err == nil {
			t.Cleanup(func() { conn.Close() })
			_, err = io.WriteString(conn, text)
		}
		if err != nil {
			t.Fatal(err)
		}
		return conn
	}
	const head = "POST /subjects/s HTTP/1.1\r\nHost: x\r\n"
	beginnings := []string{"", head, head + "Content-Length: 9\r\n\r\n", head + "Content-Length: 999999\r\n\r\n"}
	for i := range mostConnections + len(beginnings) {
		send(beginnings[i%len(beginnings)])
	}
	answer, err := http.ReadResponse(bufio.NewReader(send("GET /subjects HTTP/1.1\r\nHost: x\r\n\r\n")), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK || !answer.Close {
		t.Errorf("got %+v, want success, and the end of the connection", answer)
	}
	stop()
	if err := <-served; err != nil {
		t.Error(err)
	}
}

// TestEndedRequestIsNoSuccess: a large request whose connection is ended while it waits gets no empty answer.
func TestEndedRequestIsNoSuccess(t *testing.T) {
	r := newRig(t)
	ended, end := context.WithCancel(t.Context())
	end()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		r.server.ServeHTTP(w, request.WithContext(ended))
	}))
	defer server.Close()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, server.URL+"/schemas", nil)
	if err != nil {
		t.Fatal(err)
	}
	if answer, err := server.Client().Do(request); err == nil {
		defer answer.Body.Close()
		t.Errorf("got %s, want the end of the connection", answer.Status)
	}
}

// TestLookUpsDelayNoConsumer: a schema is found by its ID while no further look-up can begin.
func TestLookUpsDelayNoConsumer(t *testing.T) {
	r := newRig(t)
	r.add("s", 1, 1, `"int"`, "")
	for r.server.comparing.TryAcquire(1) {
		continue
	}
	r.check("GET /schemas/ids/1", "int")
}

// TestMemoryOfLookUp: a request with a million empty objects costs a few times its size, however many versions there are.
func TestMemoryOfLookUp(t *testing.T) {
	r := newRig(t)
	for i := 1; i <= 3; i++ {
		r.add("s", i, i, orderV1, "")
	}
	objects := "[" + strings.Repeat("{},", 1<<20) + "{}]"
	for request, want := range map[string]string{
		post("/subjects/s", objects, ""):                       `"error_code":40403`,
		post("/subjects/s", orderV1, `,"references":`+objects): "too many references",
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		r.check(request, want)
		runtime.ReadMemStats(&after)
		if times := (after.TotalAlloc - before.TotalAlloc) / uint64(len(request)); times > 15 {
			t.Errorf("%.50s: allocated %d times its size", request, times)
		}
	}
}
