package client

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"klogfs/internal/kafka/login"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/logintest"
)

// recordingRegistry returns the URL of a registry, and the headers of its last request.
func recordingRegistry(t *testing.T) (string, *atomic.Pointer[http.Header]) {
	var last atomic.Pointer[http.Header]
	r := newRegistry(`"int"`)
	return serve(t, http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		last.Store(&req.Header)
		r.Handler().ServeHTTP(w, req)
	})).URL, &last
}

func TestTokens(t *testing.T) {
	url, last := recordingRegistry(t)
	issuer := logintest.NewIssuer(t)
	const inherit = "bearer.auth.credentials.source=SASL_OAUTHBEARER_INHERIT\n"
	own := "bearer.auth.client.id=registry\nbearer.auth.client.secret=" + logintest.Secret + "\n"
	for name, tt := range map[string]struct {
		text, client, pool string
		requests           int
	}{
		"shared":                 {inherit, "ann", "pool-1", 1},
		"the brokers' issuer":    {inherit + own, "registry", "pool-1", 2},
		"not the brokers' token": {inherit + own + "klogfs.oauth.command=echo a", "registry", "pool-1", 1},
		"its own":                {"bearer.auth.credentials.source=OAUTHBEARER\nbearer.auth.issuer.endpoint.url=" + issuer.TokenURL + "\n" + own, "registry", "", 2},
	} {
		t.Run(name, func(t *testing.T) {
			file := openFile(t, issuer.Properties("ann")+"sasl.oauthbearer.extensions=identityPoolId=pool-1\nschema.registry.url="+url+"\n"+tt.text)
			brokers, err := file.Config(login.Options{})
			before := len(issuer.Requests())
			if err != nil || brokers.Prepare(t.Context(), "") != nil {
				t.Fatal(err)
			}
			c := mustNew(t, Config{File: file, Brokers: brokers})
			check(t, c, one, `"int"`)
			check(t, c, one, `"int"`)
			header := *last.Load()
			if got := issuer.Subject(strings.TrimPrefix(header.Get("Authorization"), "Bearer ")); got != tt.client || header.Get(poolHeader) != tt.pool {
				t.Errorf("got the token of %q and the pool %q", got, header.Get(poolHeader))
			}
			if n := len(issuer.Requests()) - before; n != tt.requests {
				t.Errorf("the issuer got %d requests, want %d", n, tt.requests)
			}
		})
	}
}

func TestRejectedToken(t *testing.T) {
	url := serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) })).URL
	file := openFile(t, logintest.NewIssuer(t).Properties("ann")+"bearer.auth.credentials.source=SASL_OAUTHBEARER_INHERIT")
	check(t, mustNew(t, Config{URLs: url, File: file}), one, `error: status 401: the token has the issuer "test", the audience "kafka"`)
}

func TestRenewedPassword(t *testing.T) {
	url, last := recordingRegistry(t)
	for _, text := range []string{
		"basic.auth.user.info=ann:${file:PATH:password}",
		"basic.auth.credentials.source=SASL_INHERIT\nsecurity.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nsasl.username=ann\nsasl.password=${file:PATH:password}",
	} {
		path := writeFile(t, "password=old")
		c := mustNew(t, Config{URLs: url, File: openFile(t, "config.providers=file\n"+strings.Replace(text, "PATH", path, 1))})
		for _, want := range []string{"old", "renewed"} {
			fixture.WriteFile(t, path, []byte("password="+want))
			check(t, c, one, `"int"`)
			if _, got, _ := (&http.Request{Header: *last.Load()}).BasicAuth(); got != want {
				t.Errorf("%s: got the password %q, want %q", text, got, want)
			}
		}
	}
}
