package login

import (
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
)

// This file has what a schema registry takes over from the login to the brokers.

// Inherited returns the login whose credentials a registry may share: that of the brokers, unless the registry's file is
// another one with a login of its own.
func (f *File) Inherited(brokers Config, opts Options) (Config, error) {
	if brokers.renewed != nil && (brokers.file == f || !f.Has("security.protocol")) {
		return brokers, nil
	}
	return f.WithProtocol("SASL_PLAINTEXT").Config(opts) // a file for the registry alone needn't have a protocol
}

// Password returns the user and the password of PLAIN or SCRAM.
func (c Config) Password() (user, secret string, _ error) {
	now := c.current()
	if _, ok := now.sasl.(password); !ok {
		return "", "", errors.New("needs a login to the brokers with a password")
	}
	auth, err := now.properties.userAndPassword()
	return auth.User, auth.Pass, err
}

// Tokens returns the tokens that the brokers get, or nil.
func (c Config) Tokens() *Tokens {
	tokens, _ := c.current().sasl.(*Tokens)
	return tokens
}

// RegistryTokens returns a function that returns the tokens for a registry alone. Its keys bearer.auth.* take precedence over
// those of the login, whose renewals it follows.
func (c Config) RegistryTokens(registry Properties, opts Options) (func() *Tokens, error) {
	var mu sync.Mutex
	from := c.current().properties
	tokens, err := withRegistry(from, registry).Tokens(opts)
	return func() *Tokens {
		mu.Lock()
		defer mu.Unlock()
		if now := c.current().properties; !maps.Equal(now, from) {
			renewed, err := withRegistry(now, registry).Tokens(opts)
			if from = now; err == nil {
				tokens = renewed
			} else if opts.Log != nil {
				opts.Log.Warn("can't use the changed login for the schema registry, keeping the old one", slog.Any("cause", err))
			}
		}
		return tokens
	}, err
}

// withRegistry returns the properties of a login with those of a registry. If that has a client of its own, only the issuer
// and the scope remain of the login.
func withRegistry(login, registry Properties) Properties {
	p := Properties{}
	for key, value := range login {
		aboutIssuer := slices.Contains(endpointKeys, key) || slices.Contains(scopeKeys, key) || key == dirKey || key == oauthKey+"header.urlencode" ||
			strings.HasPrefix(key, "https.") || strings.HasPrefix(key, jaas+"ssl.") || strings.HasPrefix(key, strimzi+"ssl.")
		if aboutIssuer || registry["bearer.auth.client.id"] == "" {
			p[key] = value
		}
	}
	for key, value := range registry {
		if rest, ok := strings.CutPrefix(key, "bearer.auth."); ok {
			key = registryKey + rest
		}
		p[key] = value
	}
	return p
}
