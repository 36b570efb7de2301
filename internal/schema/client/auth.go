package client

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode"

	"klogfs/internal/base/retryafter"
	"klogfs/internal/kafka/login"
	"klogfs/internal/kafka/login/oauth"
)

// The headers by which Confluent Cloud finds the registry and the permissions of a token.
const (
	clusterHeader = "Target-Sr-Cluster"
	poolHeader    = "Confluent-Identity-Pool-Id"
)

func (s *settings) hasUser() bool {
	return s.user != nil || slices.ContainsFunc(s.urls, func(u *url.URL) bool { return u.User != nil })
}

func (r *settingsReader) applyBasicAuth(s *settings, p login.Properties) error {
	const key = "basic.auth.credentials.source"
	source, info := strings.ToUpper(p[key]), p["basic.auth.user.info"]
	user, password, hasColon := strings.Cut(info, ":")
	switch {
	case source == "SASL_INHERIT":
		brokers, err := r.inherited()
		if s.user = brokers.Password; err == nil {
			s.identity, _, err = s.user()
		}
		return wrap(key, err)
	case source != "" && source != "URL" && source != "USER_INFO":
		return errors.New(key + ": must be URL, USER_INFO or SASL_INHERIT")
	case info == "" && source != "USER_INFO":
		return nil
	case source == "URL":
		return errors.New("basic.auth.user.info: has no effect; remove it, or set " + key + " to USER_INFO")
	case !hasColon:
		return errors.New("basic.auth.user.info: must be USER:PASSWORD")
	case s.hasUser():
		return errors.New("basic.auth.user.info: conflicts with the user in the URL; remove one of them")
	}
	for _, u := range s.urls {
		u.User = url.UserPassword(user, password)
	}
	return nil
}

func wrap(key string, err error) error {
	if err != nil {
		return fmt.Errorf("%s: %w", key, err)
	}
	return nil
}

const bearerSource = "bearer.auth.credentials.source"

// ownClientKeys ask for other tokens than the brokers get.
var ownClientKeys = []string{"bearer.auth.issuer.endpoint.url", "bearer.auth.client.id", "bearer.auth.scope"}

func (r *settingsReader) applyBearerAuth(s *settings, p login.Properties) (err error) {
	source, token := strings.ToUpper(p[bearerSource]), p["bearer.auth.token"]
	if source == "" && token == "" && p.First(ownClientKeys...) != "" {
		source = "OAUTHBEARER"
	}
	switch {
	case (source != "" || token != "") && s.hasUser():
		return errors.New(cmp.Or(p.First("bearer.auth.token", bearerSource), p.First(ownClientKeys...)) + ": conflicts with the user and password; remove one of them")
	case source == "OAUTHBEARER", source == "SASL_OAUTHBEARER_INHERIT":
		err = r.applyTokens(s, p, source != "OAUTHBEARER")
	case source != "" && source != "STATIC_TOKEN":
		return errors.New(bearerSource + ": must be STATIC_TOKEN, OAUTHBEARER or SASL_OAUTHBEARER_INHERIT, which also takes the token of klogfs.oauth.command")
	case source != "" && token == "":
		return errors.New("bearer.auth.token: not set; set it, or remove " + bearerSource)
	}
	for _, h := range []struct{ key, name, prefix string }{
		{"bearer.auth.token", "Authorization", "Bearer "},
		{"bearer.auth.logical.cluster", clusterHeader, ""},
		{"bearer.auth.identity.pool.id", poolHeader, ""},
	} {
		if strings.ContainsFunc(p[h.key], unicode.IsControl) {
			return fmt.Errorf("%s: contains a control character", h.key)
		}
		if p[h.key] != "" {
			s.header.Set(h.name, h.prefix+p[h.key])
		}
	}
	return err
}

// applyTokens shares the brokers' token, unless the registry has a client or a scope of its own.
func (r *settingsReader) applyTokens(s *settings, p login.Properties, inherit bool) (err error) {
	var brokers login.Config
	if inherit {
		if brokers, err = r.inherited(); err == nil && brokers.Tokens() == nil {
			err = errors.New("needs a login to the brokers with OAUTHBEARER")
		}
		if err != nil {
			return wrap(bearerSource, err)
		}
		if pool := brokers.Tokens().Extensions["identityPoolId"]; pool != "" { // the logical cluster is another one
			s.header.Set(poolHeader, pool)
		}
	} else if p["bearer.auth.issuer.endpoint.url"] == "" || p["bearer.auth.client.id"] == "" || p["bearer.auth.client.secret"] == "" {
		return errors.New(bearerSource + ": needs bearer.auth.issuer.endpoint.url, bearer.auth.client.id and bearer.auth.client.secret")
	}
	s.tokens, s.identity = brokers.Tokens, p["bearer.auth.client.id"]
	if p.First(ownClientKeys...) != "" {
		s.tokens, err = brokers.RegistryTokens(p, r.loginOptions())
	}
	return err
}

// loggedIn sends the requests to one URL with the present credentials, and limits the size of responses.
type loggedIn struct {
	settings *login.Renewed[*settings]
	index    int
}

// RoundTrip implements http.RoundTripper.
func (l loggedIn) RoundTrip(r *http.Request) (*http.Response, error) {
	s, r := l.settings.Get(), r.Clone(r.Context())
	maps.Copy(r.Header, s.header)
	switch user := s.urls[l.index].User; {
	case s.tokens != nil:
		token, err := s.tokens().GetSoon(r.Context())
		if err != nil {
			return nil, explainToken(err)
		}
		r.Header.Set("Authorization", "Bearer "+token.Value)
	case s.user != nil:
		name, password, err := s.user()
		if err != nil {
			return nil, outagef("gets no password: %v", err)
		}
		r.SetBasicAuth(name, password)
	case user != nil:
		password, _ := user.Password()
		r.SetBasicAuth(user.Username(), password)
	}
	response, err := s.transports[l.index].RoundTrip(r)
	if err != nil {
		return nil, err
	}
	if bearer, isToken := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer "); isToken && response.StatusCode == http.StatusUnauthorized {
		if _ = response.Body.Close(); s.tokens != nil { // the body is never quoted
			s.tokens().Reject()
		}
		token, _ := oauth.NewToken(bearer) // an invalid one has no claims
		return nil, outagef("answered with HTTP status 401: %s", token.Describe())
	}
	if retryafter.IsTemporary(response.StatusCode) { // the library's errors lack the header
		_ = response.Body.Close() // it is never quoted
		f := explainStatus(response.StatusCode)
		f.retryAfter = retryafter.Parse(response.Header)
		return nil, f
	}
	response.Body = http.MaxBytesReader(nil, response.Body, maxResponse)
	return response, nil
}
