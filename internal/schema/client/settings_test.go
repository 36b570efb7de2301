package client

import (
	"encoding/base64"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr/srfake"
)

func TestBasicAuth(t *testing.T) {
	r := newRegistry(`"int"`, srfake.WithAuth("Basic "+base64.StdEncoding.EncodeToString([]byte("ann:secret:/,@"))))
	url := serve(t, r.Handler()).URL
	withUser := strings.Replace(url, "//", "//ann:secret:%2F%2C%40@", 1)
	for name, cfg := range map[string]Config{
		"URL":         {URLs: withUser},
		"URL in file": {File: openFile(t, "basic.auth.credentials.source=URL\nschema.registry.url="+withUser)},
		"no prefix":   {File: openFile(t, "basic.auth.user.info=ann:secret:/,@\nurl="+url)},
		"shared file": {URLs: url, File: openFile(t, "security.protocol=SASL_SSL\nsasl.mechanism=GSSAPI\nssl.truststore.location=missing\n"+
			"schema.registry.url=http://other\nschema.registry.max.retries=3\n"+
			"basic.auth.credentials.source=USER_INFO\nschema.registry.basic.auth.user.info=ann:secret:/,@")},
	} {
		t.Run(name, func(t *testing.T) {
			c := mustNew(t, cfg)
			if check(t, c, one, `"int"`); c.String() != url {
				t.Errorf("got %s, want %s", c, url)
			}
		})
	}
	check(t, mustNew(t, Config{URLs: url}), one, "error: status 401: give a valid user")
	check(t, mustNew(t, Config{URLs: strings.Replace(withUser, "ann", "bob", 1)}), one, "error: status 403: give a valid user")
}

func TestBearerToken(t *testing.T) {
	r := newRegistry(`"int"`, srfake.WithAuth("Bearer secret"))
	url := serve(t, http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if req.Header.Get("target-sr-cluster") == "lsrc-1" && req.Header.Get("Confluent-Identity-Pool-Id") == "pool-1" {
			r.Handler().ServeHTTP(w, req)
		}
	})).URL
	file := openFile(t, "bearer.auth.credentials.source=STATIC_TOKEN\nbearer.auth.token=secret\n"+
		"bearer.auth.logical.cluster=lsrc-1\nschema.registry.bearer.auth.identity.pool.id=pool-1")
	check(t, mustNew(t, Config{URLs: url, File: file}), one, `"int"`)
}

func TestConfigErrors(t *testing.T) {
	const url = "https://host"
	for _, tt := range []struct{ urls, file, want string }{
		{"", "", "URL must begin with http://"},
		{"ann:secret@host:8081", "", "URL must begin with http://"},
		{"secret://host", "", "URL must begin with http://"},
		{"http://ann:1,secret@host", "", "URL 2 of the schema registry must begin"},
		{"http://ann:secret%@host", "", "percent-encode"},
		{"http://ann:1/secret@host", "", "percent-encode"},
		{"http://ann:1#secret@host", "", "percent-encode"},
		{"http://", "", "is invalid"},
		{"", "acks=all", "schema.registry.url: not set"},
		{"", "schema.registry.url=ann:secret@host", "schema.registry.url: the schema registry's URL must begin"},
		{url, "schema.registry.password=secret", `"schema.registry.password" is unknown`},
		{url, "bearer.auth.client.id=secret", "needs bearer.auth.issuer.endpoint.url"},
		{url, "bearer.auth.custom.provider.class=secret", `"bearer.auth.custom.provider.class" is unknown`},
		{url, "basic.auth.user.info=a:secret\nschema.registry.basic.auth.user.info=b:secret", "conflicts with basic.auth.user.info"},
		{url, "basic.auth.credentials.source=SASL_INHERIT\nsecurity.protocol=SSL", "needs a login to the brokers with a password"},
		{url, "basic.auth.credentials.source=other", "must be URL, USER_INFO or SASL_INHERIT"},
		{url, "basic.auth.credentials.source=USER_INFO", "must be USER:PASSWORD"},
		{url, "basic.auth.user.info=secret", "must be USER:PASSWORD"},
		{url, "basic.auth.credentials.source=URL\nbasic.auth.user.info=a:secret", "has no effect"},
		{"https://a:secret@host", "basic.auth.user.info=a:secret", "conflicts with the user in the URL"},
		{url, "basic.auth.user.info=a:secret\nbearer.auth.token=secret", "bearer.auth.token: conflicts"},
		{url, "bearer.auth.credentials.source=CUSTOM", "must be STATIC_TOKEN"},
		{url, "bearer.auth.credentials.source=SASL_OAUTHBEARER_INHERIT\nsecurity.protocol=SSL", "needs a login to the brokers with OAUTHBEARER"},
		{url, "bearer.auth.credentials.source=STATIC_TOKEN", "bearer.auth.token: not set"},
		{url, `bearer.auth.token=a\nsecret`, "contains a control character"},
		{url, "schema.registry.ssl.truststore.location=missing", ": schema.registry.ssl.truststore.location: no such file"},
		{url, "ssl.ca.location=missing", ": ssl.ca.location: no such file"},
		{"http://host", "schema.registry.ssl.keystore.location=a", "schema.registry.ssl.keystore.location: has no effect"},
	} {
		cfg := Config{URLs: tt.urls}
		if tt.file != "" {
			cfg.File = openFile(t, tt.file)
		}
		if _, err := New(cfg); err == nil || !strings.Contains(err.Error(), tt.want) || strings.Contains(strings.ReplaceAll(err.Error(), ".secret", ""), "secret") {
			t.Errorf("%q %q: got %v, want %q without the password", tt.urls, tt.file, err, tt.want)
		}
	}
}
