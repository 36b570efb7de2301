package s3_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"

	"klogfs/internal/bucket/objects"
	"klogfs/internal/bucket/s3"
	"klogfs/internal/test/kafkatest"
	"klogfs/internal/test/s3test"
)

// listThrough lists a bucket through a proxy whose password must stay secret. net/http reads HTTPS_PROXY only once in a process.
func listThrough(t *testing.T, proxy, endpoint string) error {
	server := s3test.Start(t)
	s3test.Setenv(t, append(server.Env(), "AWS_ENDPOINT_URL_S3="+endpoint)...)
	client := awshttp.NewBuildableClient().WithTransportOptions(func(transport *http.Transport) {
		transport.Proxy = http.ProxyURL(&url.URL{Scheme: "http", Host: proxy, User: url.UserPassword("ana", s3test.Secret)})
	})
	store, err := s3.Open(t.Context(), server.Address("p"), nil, config.WithHTTPClient(client))
	if err != nil {
		return err
	}
	defer store.Close()
	return listError(t, store)
}

// A proxy's refusal names the proxy, and only a temporary one is repeated.
func TestProxyRefuses(t *testing.T) {
	for _, c := range []struct {
		endpoint    string
		status      int
		want        string
		isTemporary bool
	}{
		{"https://s3.test", http.StatusProxyAuthRequired, "407 Proxy Authentication Required: give a valid login in HTTPS_PROXY", false},
		{"http://s3.test", http.StatusProxyAuthRequired, "407 Proxy Authentication Required: give a valid login in HTTP_PROXY", false},
		{"https://s3.test", http.StatusForbidden, "403 Forbidden for https://s3.test", false},
		{"https://s3.test", http.StatusBadGateway, "502 Bad Gateway for https://s3.test", true},
	} {
		var requests atomic.Int32
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			requests.Add(1)
			w.WriteHeader(c.status)
		}))
		host := strings.TrimPrefix(proxy.URL, "http://")
		err := listThrough(t, host, c.endpoint)
		proxy.Close()
		wantText(t, err, "the proxy "+host+" answered "+c.want)
		if errors.Is(err, objects.ErrUnavailable) != c.isTemporary || (requests.Load() > 1) != c.isTemporary {
			t.Errorf("%s: %d requests: %v", c.want, requests.Load(), err)
		}
	}
}

func TestProxyIsDead(t *testing.T) {
	dead := kafkatest.ReserveAddr(t)
	wantText(t, listThrough(t, dead, "https://s3.test"), "can't reach the proxy "+dead+": connection refused")

	rude := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer rude.Close()
	host := strings.TrimPrefix(rude.URL, "http://")
	wantText(t, listThrough(t, host, "https://s3.test"), "https://s3.test through the proxy "+host+": the connection was closed")
}
