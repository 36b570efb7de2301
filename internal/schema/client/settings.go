package client

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode"

	"klogfs/internal/kafka/login"
)

// The headers by which Confluent Cloud finds the registry and the permissions of a token.
const (
	clusterHeader = "Target-Sr-Cluster"
	poolHeader    = "Confluent-Identity-Pool-Id"
)

// settings say how to connect.
type settings struct {
	urls    []*url.URL // each with the user and password for it
	header  http.Header
	tls     *tls.Config
	subject string // of the client certificate
}

func readSettings(cfg Config) (s *settings, err error) {
	s = &settings{header: http.Header{}}
	if cfg.URLs != "" || cfg.File == "" {
		if s.urls, err = parseURLs(cfg.URLs); err != nil {
			return nil, err
		}
	}
	if cfg.File == "" {
		return s, nil
	}
	p, err := login.Read(cfg.File)
	if err != nil {
		return nil, err
	}
	if err := s.apply(p); err != nil {
		return nil, fmt.Errorf("%s: %w", cfg.File, err)
	}
	return s, nil
}

// parseURLs parses a list. Its errors don't quote it, because any part of a malformed URL can be a password.
func parseURLs(list string) ([]*url.URL, error) {
	const encode = "percent-encode special characters in the password, such as %2F for / and %2C for a comma"
	var urls []*url.URL
	items := strings.Split(list, ",")
	for i, item := range items {
		name := "the schema registry's URL"
		if len(items) > 1 {
			name = fmt.Sprintf("URL %d of the schema registry", i+1)
		}
		item = strings.TrimSpace(item)
		scheme, _, _ := strings.Cut(strings.ToLower(item), "://")
		switch u, err := url.Parse(item); {
		case scheme != "http" && scheme != "https":
			return nil, fmt.Errorf("%s must begin with http:// or https://", name)
		case err != nil || u.Hostname() == "" || strings.ContainsAny(item, "?#") || strings.Contains(u.Path, "@"):
			return nil, fmt.Errorf("%s is invalid: write %s://[USER:PASSWORD@]HOST[:PORT][/PATH], and %s", name, scheme, encode)
		default:
			u.Path, u.RawPath = strings.TrimRight(u.Path, "/"), strings.TrimRight(u.RawPath, "/")
			urls = append(urls, u)
		}
	}
	return urls, nil
}

// apply adds the settings of a file. Its errors don't quote values.
func (s *settings) apply(file login.Properties) error {
	p, err := registryProperties(file)
	if err != nil {
		return err
	}
	if s.urls == nil {
		if p["url"] == "" {
			return errors.New("schema.registry.url: not set; set it, or use --schema-registry")
		}
		if s.urls, err = parseURLs(p["url"]); err != nil {
			return fmt.Errorf("schema.registry.url: %w", err)
		}
	}
	if err := cmp.Or(s.applyBasicAuth(p), s.applyBearerAuth(p)); err != nil {
		return err
	}
	err = s.applyTLS(p)
	if err != nil && hasRegistryTLS(file) {
		// Name the keys as the file does.
		return errors.New(strings.ReplaceAll(" "+err.Error(), " ssl.", " "+prefix+"ssl.")[1:])
	}
	return err
}

func (s *settings) hasUser() bool {
	return slices.ContainsFunc(s.urls, func(u *url.URL) bool { return u.User != nil })
}

func (s *settings) applyBasicAuth(p login.Properties) error {
	source, info := strings.ToUpper(p["basic.auth.credentials.source"]), p["basic.auth.user.info"]
	user, password, hasColon := strings.Cut(info, ":")
	switch {
	case source != "" && source != "URL" && source != "USER_INFO":
		return errors.New("basic.auth.credentials.source: must be URL or USER_INFO")
	case info == "" && source != "USER_INFO":
		return nil
	case source == "URL":
		return errors.New("basic.auth.user.info: has no effect; remove it, or set basic.auth.credentials.source to USER_INFO")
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

func (s *settings) applyBearerAuth(p login.Properties) error {
	source, token := strings.ToUpper(p["bearer.auth.credentials.source"]), p["bearer.auth.token"]
	switch {
	case source != "" && source != "STATIC_TOKEN":
		return errors.New("bearer.auth.credentials.source: must be STATIC_TOKEN; get a token, and set bearer.auth.token")
	case source != "" && token == "":
		return errors.New("bearer.auth.token: not set; set it, or remove bearer.auth.credentials.source")
	case token != "" && s.hasUser():
		return errors.New("bearer.auth.token: conflicts with the user and password; remove one of them")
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
	return nil
}

func (s *settings) applyTLS(p login.Properties) (err error) {
	usesTLS := slices.ContainsFunc(s.urls, func(u *url.URL) bool { return u.Scheme == "https" })
	if key := p.FirstTLSKey(); key != "" && !usesTLS {
		return fmt.Errorf("%s: has no effect; remove it, or use a URL with https://", key)
	}
	s.tls, s.subject, err = p.TLS()
	return err
}
