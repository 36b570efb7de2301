package login

import (
	"errors"
	"maps"
	"strings"
)

// This file has what a schema registry takes over from the login to the brokers.

// Inherited returns the login whose credentials a registry may share: that of the brokers, unless the registry's file is
// another one with a login of its own.
func (f *File) Inherited(brokers Config, opts Options) (Config, error) {
	if brokers.renewed != nil && (brokers.file == f || !f.Has("security.protocol")) {
		return brokers, nil
	}
	opts.Protocol = "SASL_SSL" // a file for the registry alone needn't have one
	return f.Config(opts)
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

// RegistryTokens returns tokens for a registry alone. Its keys bearer.auth.* take precedence over those of the login.
func (c Config) RegistryTokens(registry Properties, opts Options) (*Tokens, error) {
	p := Properties{}
	maps.Copy(p, c.current().properties)
	for key, value := range registry {
		if rest, ok := strings.CutPrefix(key, "bearer.auth."); ok {
			key = registryKey + rest
		}
		p[key] = value
	}
	return p.Tokens(opts)
}
