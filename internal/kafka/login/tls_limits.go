package login

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"slices"
	"strings"
)

// unsupportedTLSKeys restrict or replace a part of TLS in ways that klogfs can't follow. They may name the usual parts.
var (
	unsupportedTLSKeys = []string{"ssl.sigalgs.list", "ssl.engine.factory.class", "ssl.engine.location", "ssl.provider", "ssl.providers", "security.providers"}
	usualTLSParts      = []string{"SUNJSSE", "DEFAULT", "LEGACY", "ORG.APACHE.KAFKA.COMMON.SECURITY.SSL.DEFAULTSSLENGINEFACTORY"}
)

// tlsVersions are Java's names. klogfs never uses versions before 1.2.
var tlsVersions = map[string]uint16{
	"TLSV1.3": tls.VersionTLS13, "TLSV1.2": tls.VersionTLS12, "TLSV1.1": tls.VersionTLS11, "TLSV1": tls.VersionTLS10, "SSLV3": 0, "SSLV2HELLO": 0,
}

// setLimits restricts the versions of TLS, the curves and the cipher suites.
func (p Properties) setLimits(t *TLS) error {
	for _, key := range unsupportedTLSKeys {
		if slices.ContainsFunc(p.list(key), func(part string) bool { return !slices.Contains(usualTLSParts, part) }) {
			return fmt.Errorf("%s: not supported, because klogfs has its own TLS; use a file without it", key)
		}
	}
	return cmp.Or(p.setVersions(t.limits), p.setCurves(t.limits), p.setCipherSuites(t))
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

// curves has OpenSSL's names.
var curves = map[string]tls.CurveID{
	"X25519": tls.X25519, "X25519MLKEM768": tls.X25519MLKEM768, "P-256": tls.CurveP256, "PRIME256V1": tls.CurveP256, "SECP256R1": tls.CurveP256,
	"P-384": tls.CurveP384, "SECP384R1": tls.CurveP384, "P-521": tls.CurveP521, "SECP521R1": tls.CurveP521,
}

// setCurves ignores curves that crypto/tls doesn't have.
func (p Properties) setCurves(config *tls.Config) error {
	const key = "ssl.curves.list"
	for _, name := range p.list(key) {
		if id, known := curves[name]; known {
			config.CurvePreferences = append(config.CurvePreferences, id)
		}
	}
	if p[key] != "" && config.CurvePreferences == nil {
		return fmt.Errorf("%s: must have X25519, P-256, P-384 or P-521", key)
	}
	return nil
}

// offeredSuites returns the suites of crypto/tls, and those with AES but without forward secrecy. Java 21 and OpenSSL
// still offer these, and crypto/tls puts them last.
func offeredSuites() []*tls.CipherSuite {
	older := slices.DeleteFunc(tls.InsecureCipherSuites(), func(s *tls.CipherSuite) bool {
		return !strings.HasPrefix(s.Name, "TLS_RSA_WITH_AES") || strings.HasSuffix(s.Name, "CBC_SHA256")
	})
	return append(tls.CipherSuites(), older...)
}

// toOpenSSL turns Java's name of a suite of TLS 1.2 into OpenSSL's.
var toOpenSSL = strings.NewReplacer("TLS_RSA_WITH_", "", "TLS_", "", "WITH_", "", "CBC_", "", "AES_", "AES", "POLY1305_SHA256", "POLY1305", "_", "-")

// suiteClasses has OpenSSL's words for several suites, with a pattern for Java's names. Its other words are for suites that
// klogfs doesn't have.
var suiteClasses = map[string]string{
	"ALL": "", "HIGH": "", "DEFAULT": "", "TLSV1.2": "GCM|CHACHA", "TLSV1": "CBC", "TLSV1.0": "CBC", "SSLV3": "CBC", "CBC": "CBC",
	"ECDHE": "ECDHE", "EECDH": "ECDHE", "ECDH": "ECDHE", "KECDHE": "ECDHE", "KEECDH": "ECDHE", "RSA": "TLS_RSA", "KRSA": "TLS_RSA",
	"ARSA": "_RSA", "ECDSA": "ECDSA", "AECDSA": "ECDSA", "AES": "AES", "AES128": "AES_128", "AES256": "AES_256", "AESGCM": "GCM",
	"CHACHA20": "CHACHA20", "SHA": "CBC", "SHA1": "CBC",
}

// isListed reports whether a list has a suite, by name or in OpenSSL's syntax: A+B means both, and ! or - removes.
func isListed(list []string, suite string) (listed bool) {
	for _, item := range list {
		words := strings.Split(strings.TrimLeft(item, "!-"), "+")
		matches := !slices.ContainsFunc(words, func(word string) bool {
			class, isClass := suiteClasses[word]
			inClass := isClass && slices.ContainsFunc(strings.Split(class, "|"), func(part string) bool { return strings.Contains(suite, part) })
			return !inClass && word != suite && word != toOpenSSL.Replace(suite)
		})
		if matches && item[0] == '!' {
			return false
		} else if matches {
			listed = item[0] != '-'
		}
	}
	return listed || len(list) == 0
}

// setCipherSuites ignores suites that crypto/tls doesn't have: the result is never weaker than the list. Java's names
// also limit TLS 1.3, and OpenSSL's don't.
func (p Properties) setCipherSuites(t *TLS) error {
	const key = "ssl.cipher.suites"
	names, config := p.list(key), t.limits
	isJava := slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, "TLS_") })
	var versions []uint16
	for _, suite := range offeredSuites() {
		version := slices.Max(suite.SupportedVersions)
		if isListed(names, suite.Name) && version >= config.MinVersion && (config.MaxVersion == 0 || version <= config.MaxVersion) {
			config.CipherSuites, versions = append(config.CipherSuites, suite.ID), append(versions, version)
		}
	}
	if len(versions) == 0 {
		return fmt.Errorf("%s: has no suite that klogfs supports for the enabled versions; use names such as TLS_AES_256_GCM_SHA384", key)
	}
	if isJava {
		config.MinVersion, config.MaxVersion, t.allowed = slices.Min(versions), slices.Max(versions), config.CipherSuites
	}
	return nil
}
