package client

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"klogfs/internal/kafka/login"
	"klogfs/internal/schema"
)

// prefix marks the keys for the registry in a file that also has keys for the brokers.
const prefix = "schema.registry."

// strategyKey says how Confluent's clients name subjects. Only with its default do they ask for associations.
const strategyKey = "subject.name.strategy.type"

// knownKeys are the keys of Confluent's clients that are used or safe to ignore, except those for TLS.
var knownKeys = []string{
	"url", "basic.auth.credentials.source", "basic.auth.user.info",
	"bearer.auth.credentials.source", "bearer.auth.token", "bearer.auth.logical.cluster", "bearer.auth.identity.pool.id",
	"bearer.auth.issuer.endpoint.url", "bearer.auth.client.id", "bearer.auth.client.secret", "bearer.auth.scope",
	"https.ca.location", "https.ca.pem", schema.ClusterIDKey, strategyKey,
	// These only tune a client.
	"bearer.auth.cache.expiry.buffer.seconds", "bearer.auth.scope.claim.name", "bearer.auth.sub.claim.name",
	"url.randomize", "http.connect.timeout.ms", "http.read.timeout.ms", "max.retries", "retries.wait.ms", "retries.max.wait.ms",
}

// isFor returns a function that reports whether the registry needs a key of a file.
func isFor(file *login.File) func(key string) bool {
	forBrokers := file.Has("security.protocol")
	return func(key string) bool {
		return strings.HasPrefix(key, prefix) || slices.Contains(knownKeys, key) || isTLSKey(key) && !forBrokers
	}
}

// IsIn reports whether a file that is meant for the brokers also has the address of a registry.
func IsIn(file *login.File) bool { return file.Has(prefix + "url") }

// registryProperties returns the properties for the registry, without their prefix.
//
// A file with security.protocol is also for the brokers, so its ssl.* keys apply only with the prefix, as in Confluent's
// Java client. The brokers' private CA would otherwise replace the public one that a hosted registry needs.
func registryProperties(file login.Properties) (login.Properties, error) {
	p := login.Properties{}
	plainTLS := file["security.protocol"] == "" && !hasRegistryTLS(file)
	for _, key := range slices.Sorted(maps.Keys(file)) {
		name, prefixed := strings.CutPrefix(key, prefix)
		switch other, isSet := p[name]; {
		case isTLSKey(name):
			if prefixed || plainTLS {
				p[name] = file[key]
			}
		case isSet && other != file[key]:
			return nil, fmt.Errorf("%s: conflicts with %s; remove one of them", prefix+name, name)
		case slices.Contains(knownKeys, name):
			p[name] = file[key]
		case prefixed || strings.HasPrefix(name, "basic.auth.") || strings.HasPrefix(name, "bearer.auth."):
			return nil, fmt.Errorf("%.100q is unknown or not supported; use basic.auth.user.info, bearer.auth.credentials.source or %sssl.*", key, prefix)
		}
	}
	return p, nil
}

func isTLSKey(name string) bool {
	return strings.HasPrefix(name, "ssl.") || name == "enable.ssl.certificate.verification"
}

// hasRegistryTLS reports whether a file has a key for TLS with the prefix.
func hasRegistryTLS(file login.Properties) bool {
	for key := range file {
		if name, prefixed := strings.CutPrefix(key, prefix); prefixed && isTLSKey(name) {
			return true
		}
	}
	return false
}
