package s3

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"

	"klogfs/internal/base/timelimit"
)

const (
	// connections is how many are kept open between requests.
	connections = 64
	// stallLimit is how long a request may move no byte. Its whole time has no limit, so that slow networks work.
	stallLimit = 15 * time.Second
)

var errStalled = errors.New("no answer in time")

// transport sends requests, ends those that stall, and learns the service's time. It follows no redirection.
type transport struct {
	next       *http.Transport
	stallLimit time.Duration
	clock      clock
}

// newTransport takes the certificates of AWS_CA_BUNDLE from the SDK's client.
func newTransport(client aws.HTTPClient) *transport {
	buildable, ok := client.(*awshttp.BuildableClient)
	if !ok {
		buildable = awshttp.NewBuildableClient()
	}
	next := buildable.GetTransport()
	next.MaxIdleConns = connections
	next.MaxIdleConnsPerHost = connections
	next.DisableCompression = true
	next.OnProxyConnectResponse = checkTunnel
	// With HTTP/2, all requests would share one connection, and its stalls.
	next.Protocols = new(http.Protocols)
	next.Protocols.SetHTTP1(true)
	next.TLSClientConfig.NextProtos = nil
	return &transport{next: next, stallLimit: timelimit.Of(stallLimit), clock: clock{start: time.Now()}}
}

// Do implements aws.HTTPClient.
func (t *transport) Do(request *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(request.Context())
	timer := time.AfterFunc(t.stallLimit, func() { cancel(errStalled) })
	progress := func() { timer.Reset(t.stallLimit) }
	end := func() {
		timer.Stop()
		cancel(nil)
	}
	request = request.WithContext(ctx)
	if request.Body != nil && request.Body != http.NoBody {
		request.Body = &watchedBody{ReadCloser: request.Body, progress: progress, end: func() {}}
	}
	sent := time.Now()
	response, err := t.roundTrip(request)
	if err != nil {
		end()
		return nil, err
	}
	progress()
	t.clock.observe(response.Header.Get("Date"), sent)
	response.Body = &watchedBody{ReadCloser: response.Body, progress: progress, end: end}
	return response, nil
}

type watchedBody struct {
	io.ReadCloser
	progress, end func()
}

func (b *watchedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.progress()
	return n, err
}

// Close implements io.Closer.
func (b *watchedBody) Close() error {
	defer b.end()
	return b.ReadCloser.Close()
}

// clock is the service's clock. Setting the local clock doesn't move it.
type clock struct {
	start time.Time

	mu    sync.Mutex
	ahead time.Duration
}

func (c *clock) local(t time.Time) time.Time { return c.start.Round(0).Add(t.Sub(c.start)) }

func (c *clock) now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.local(time.Now()).Add(c.ahead)
}

// observe corrects the clock as little as an answer demands. The date has whole seconds, and is from some moment of the request.
func (c *clock) observe(header string, sent time.Time) {
	date, err := http.ParseTime(header)
	if err != nil {
		return
	}
	least := date.Sub(c.local(time.Now()))
	most := date.Add(time.Second).Sub(c.local(sent))
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ahead = min(max(c.ahead, least), most)
}
