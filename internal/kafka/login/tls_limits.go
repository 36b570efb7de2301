package login

import (
	"crypto/tls"
	"fmt"
	"slices"
	"strings"
)

// unsupportedTLSKeys restrict or replace a part of TLS in ways that klogfs can't follow.
var unsupportedTLSKeys = []string{
	"ssl.curves.list", "ssl.sigalgs.list", "ssl.engine.factory.class", "ssl.engine.location", "ssl.provider", "ssl.providers", "security.providers",
}

// tlsVersions are Java's names. klogfs never uses versions before 1.2.
var tlsVersions = map[string]uint16{
	"TLSV1.3": tls.VersionTLS13, "TLSV1.2": tls.VersionTLS12, "TLSV1.1": tls.VersionTLS11, "TLSV1": tls.VersionTLS10, "SSLV3": 0, "SSLV2HELLO": 0,
}

// setLimits restricts the versions of TLS and the cipher suites.
func (p Properties) setLimits(config *tls.Config) error {
	if key := p.First(unsupportedTLSKeys...); key != "" {
		return fmt.Errorf("%s: not supported; remove it to connect with the defaults of klogfs", key)
	}
	if err := p.setVersions(config); err != nil {
		return err
	}
	return p.setCipherSuites(config)
}

// list returns the items of a value in upper case.
func (p Properties) list(key string) []string {
	return strings.FieldsFunc(strings.ToUpper(p[key]), func(c rune) bool { return strings.ContainsRune(",: \t", c) })
}

// setVersions follows Java: ssl.enabled.protocols lists the versions. Without it, ssl.protocol is the highest one.
func (p Properties) setVersions(config *tls.Config) error {
	const key = "ssl.enabled.protocols"
	names := p.list(key)
	if len(names) == 0 {
		if strings.EqualFold(p["ssl.protocol"], "TLSv1.2") {
			config.MaxVersion = tls.VersionTLS12
		}
		return nil
	}
	var versions []uint16
	for _, name := range names {
		version, known := tlsVersions[name]
		if !known {
			return fmt.Errorf("%s: must list versions such as TLSv1.2 and TLSv1.3", key)
		}
		if version >= tls.VersionTLS12 {
			versions = append(versions, version)
		}
	}
	if len(versions) == 0 {
		return fmt.Errorf("%s: must have TLSv1.2 or TLSv1.3", key)
	}
	config.MinVersion, config.MaxVersion = slices.Min(versions), slices.Max(versions)
	return nil
}

// setCipherSuites ignores suites that crypto/tls doesn't have: the result is never weaker than the list.
func (p Properties) setCipherSuites(config *tls.Config) error {
	const key = "ssl.cipher.suites"
	names := p.list(key)
	if len(names) == 0 {
		return nil
	}
	var versions []uint16
	for _, suite := range tls.CipherSuites() {
		version := slices.Max(suite.SupportedVersions)
		if slices.Contains(names, suite.Name) && version >= config.MinVersion && (config.MaxVersion == 0 || version <= config.MaxVersion) {
			config.CipherSuites, versions = append(config.CipherSuites, suite.ID), append(versions, version)
		}
	}
	if len(versions) == 0 {
		return fmt.Errorf("%s: has no suite that klogfs supports for the enabled versions; use names such as TLS_AES_256_GCM_SHA384", key)
	}
	config.MinVersion, config.MaxVersion = slices.Min(versions), slices.Max(versions)
	// crypto/tls always offers all suites of TLS 1.3.
	allowed, verify := config.CipherSuites, config.VerifyConnection
	config.VerifyConnection = func(s tls.ConnectionState) error {
		if !slices.Contains(allowed, s.CipherSuite) {
			return fmt.Errorf("the server chose %s, which is not in %s: add it there", tls.CipherSuiteName(s.CipherSuite), key)
		}
		if verify == nil {
			return nil
		}
		return verify(s)
	}
	return nil
}
