package kerberos

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"

	"klogfs/internal/base/lazy"
	"klogfs/internal/base/usertext"
)

// profile has the values of krb5.conf by their paths, such as "realms EXAMPLE.COM kdc". gokrb5's own parser knows neither
// include nor includedir, and refuses the file that Fedora installs.
type profile map[string][]string

// readProfile reads some files that are separated by colons. It skips missing ones, as MIT Kerberos does.
func readProfile(paths string) (profile, error) {
	p := profile{}
	for _, path := range filepath.SplitList(paths) {
		if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err := p.read(path, 0); err != nil {
			return nil, err
		}
	}
	return p, nil
}

func (p profile) read(path string, depth int) error {
	if depth > 8 {
		return fmt.Errorf("%s includes itself", path)
	}
	text, err := usertext.ReadFile(path, usertext.MaxSettings)
	if err != nil {
		return err
	}
	var within []string
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		name, value, isRelation := strings.Cut(line, "=")
		name, value = strings.Trim(name, " \t*"), strings.TrimSpace(value)
		switch words := strings.Fields(line); {
		case line == "" || line[0] == '#' || line[0] == ';':
		case !isRelation && len(words) > 1 && (words[0] == "include" || words[0] == "includedir"):
			err = p.include(strings.TrimSpace(line[len(words[0]):]), words[0] == "includedir", depth)
		case line[0] == '[':
			within = []string{strings.Trim(words[0], "[]*")}
		case line[0] == '}' && len(within) > 1:
			within = within[:len(within)-1]
		case strings.HasPrefix(value, "{"):
			within = append(within, name)
		case value != "":
			key := strings.Join(append(slices.Clip(within), name), " ")
			p[key] = append(p[key], strings.Trim(strings.Fields(value)[0], `"*`))
		}
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	return nil
}

// includedName matches the files that includedir reads.
var includedName = lazy.Regexp(`^(?:[\w-]+|[^.].*\.conf)$`)

func (p profile) include(path string, isDir bool, depth int) error {
	if !isDir {
		return p.read(path, depth+1)
	}
	entries, err := os.ReadDir(path)
	for _, e := range entries {
		if err == nil && !e.IsDir() && includedName().MatchString(e.Name()) {
			err = p.read(filepath.Join(path, e.Name()), depth+1)
		}
	}
	return err
}

// setting returns a value of libdefaults, or "". The first one counts.
func (p profile) setting(name string) string {
	if values := p["libdefaults "+name]; len(values) > 0 {
		return values[0]
	}
	return ""
}

// isOff reports whether a value of libdefaults is set to false.
func (p profile) isOff(name string) bool {
	return slices.Contains([]string{"false", "no", "n", "off", "nil", "0"}, strings.ToLower(p.setting(name)))
}

// aes has the encryption types for session keys. SASL with the older types needs messages that gokrb5 lacks.
var aes = []int32{
	etypeID.AES256_CTS_HMAC_SHA1_96, etypeID.AES128_CTS_HMAC_SHA1_96, etypeID.AES256_CTS_HMAC_SHA384_192, etypeID.AES128_CTS_HMAC_SHA256_128,
}

// config returns what gokrb5 needs to find the KDCs.
func (p profile) config() *config.Config {
	c := config.New()
	defaults := &c.LibDefaults
	defaults.DefaultRealm, defaults.DefaultTktEnctypeIDs, defaults.DefaultTGSEnctypeIDs = p.setting("default_realm"), aes, aes
	defaults.DNSLookupKDC = !p.isOff("dns_lookup_kdc")
	if limit, err := strconv.Atoi(p.setting("udp_preference_limit")); err == nil {
		defaults.UDPPreferenceLimit = max(limit, 1)
	}
	for key, values := range p {
		switch path := strings.Fields(key); {
		case len(path) == 2 && path[0] == "domain_realm":
			c.DomainRealm[strings.ToLower(path[1])] = values[0]
		case len(path) == 3 && path[0] == "realms" && path[2] == "kdc":
			realm := config.Realm{Realm: path[1]}
			for _, kdc := range values {
				if _, _, err := net.SplitHostPort(kdc); err != nil {
					kdc = net.JoinHostPort(strings.Trim(kdc, "[]"), "88")
				}
				realm.KDC = append(realm.KDC, kdc)
			}
			c.Realms = append(c.Realms, realm)
		}
	}
	return c
}
