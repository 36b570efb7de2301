// Package logintest runs the servers that a login needs, on loopback ports: an issuer of OAuth tokens, MIT's KDC and a
// SOCKS proxy. It also verifies the messages of AWS_MSK_IAM.
package logintest

import (
	"cmp"
	"crypto/rand"
	"crypto/rsa"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// Secret is that of each client of an Issuer. It changes if it is encoded for a URL.
const Secret = "a+secret/b="

// Issuer is an OAuth server. Its tokens have the issuer test and the client as their subject. Their audience is kafka,
// or the scope if that begins with aud-.
type Issuer struct {
	TokenURL, KeysURL string

	tb  testing.TB
	key *rsa.PrivateKey

	mu       sync.Mutex
	requests []Request
	life     time.Duration
	status   int
}

// Request is what a client has sent to the token endpoint. User and Password are as in its header.
type Request struct {
	User, Password string
	Form           url.Values
}

var issuerKey = sync.OnceValues(func() (*rsa.PrivateKey, error) { return rsa.GenerateKey(rand.Reader, 2048) })

// NewIssuer starts an issuer, whose tokens live for an hour.
func NewIssuer(tb testing.TB) *Issuer {
	tb.Helper()
	key, err := issuerKey()
	if err != nil {
		tb.Fatal(err)
	}
	i := &Issuer{tb: tb, key: key, life: time.Hour}
	server := httptest.NewServer(i)
	tb.Cleanup(server.Close)
	i.TokenURL, i.KeysURL = server.URL+"/token", server.URL+"/keys"
	return i
}

// Properties returns the file of Kafka's tools for a client, without TLS.
func (i *Issuer) Properties(client string) string {
	return "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\n" +
		"sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;\n" +
		"sasl.login.callback.handler.class=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler\n" +
		"sasl.oauthbearer.token.endpoint.url=" + i.TokenURL + "\n" +
		"sasl.oauthbearer.client.credentials.client.id=" + client + "\nsasl.oauthbearer.client.credentials.client.secret=" + Secret + "\n"
}

// Set sets the life of new tokens. If status isn't 0, the token endpoint only answers with that.
func (i *Issuer) Set(life time.Duration, status int) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.life, i.status = life, status
}

// Requests returns all requests for tokens so far.
func (i *Issuer) Requests() []Request {
	i.mu.Lock()
	defer i.mu.Unlock()
	return slices.Clone(i.requests)
}

// Token returns a new token.
func (i *Issuer) Token(subject, audience string, life time.Duration) string {
	now := time.Now()
	token := jwt.NewWithClaims(jwt.SigningMethodRS256, jwt.MapClaims{
		"iss": "test", "sub": subject, "aud": audience, "scope": "kafka", "iat": now.Unix(), "exp": now.Add(life).Unix(), "jti": fmt.Sprint(now.UnixNano()),
	})
	token.Header["kid"] = "1"
	signed, err := token.SignedString(i.key)
	if err != nil {
		i.tb.Error(err)
	}
	return signed
}

// Subject returns the subject of a valid token, or else the error.
func (i *Issuer) Subject(token string) string {
	var claims jwt.RegisteredClaims
	if _, err := jwt.ParseWithClaims(token, &claims, func(*jwt.Token) (any, error) { return &i.key.PublicKey, nil }); err != nil {
		return err.Error()
	}
	return claims.Subject
}

// ServeHTTP implements http.Handler. It refuses a wrong secret, and believes every other grant.
func (i *Issuer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	answer := func(status int, v map[string]any) {
		w.WriteHeader(status)
		_ = json.NewEncoder(w).Encode(v) // the client may have left
	}
	if r.URL.Path == "/keys" {
		modulus := base64.RawURLEncoding.EncodeToString(i.key.N.Bytes())
		answer(http.StatusOK, map[string]any{"keys": []map[string]string{{"kty": "RSA", "kid": "1", "use": "sig", "alg": "RS256", "e": "AQAB", "n": modulus}}})
		return
	}
	user, password, hasSecret := r.BasicAuth()
	scope := r.PostFormValue("scope")
	i.mu.Lock()
	i.requests = append(i.requests, Request{user, password, r.PostForm})
	life, status, n := i.life, i.status, len(i.requests)
	i.mu.Unlock()
	audience := "kafka"
	if strings.HasPrefix(scope, "aud-") {
		audience = scope
	}
	switch {
	case status != 0:
		answer(status, nil)
	case hasSecret && password != Secret && password != url.QueryEscape(Secret):
		answer(http.StatusUnauthorized, map[string]any{"error": "invalid_client", "error_description": "wrong secret " + password})
	default:
		token := i.Token(cmp.Or(user, r.PostFormValue("client_id"), "asserted"), audience, life)
		answer(http.StatusOK, map[string]any{"access_token": token, "expires_in": int(life.Seconds()), "refresh_token": fmt.Sprint("refresh-", n)})
	}
}
