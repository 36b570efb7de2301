package login

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"klogfs/internal/base/lazy"
	"klogfs/internal/base/usertext"
)

// Properties is the content of a client's configuration file. Errors must not quote
// its values: after a stray backslash, any value can contain the password from the next line.
type Properties map[string]string

// These properties show which program a file was written for.
var (
	javaProperties = []string{
		"sasl.jaas.config", "ssl.truststore.location", "ssl.truststore.certificates",
		"ssl.keystore.type", "ssl.keystore.key",
	}
	kcatProperties = []string{
		"sasl.mechanisms", "sasl.username", "sasl.password", "ssl.ca.location", "ssl.ca.pem",
		"ssl.certificate.location", "ssl.certificate.pem", "ssl.key.location", "ssl.key.pem",
		"enable.ssl.certificate.verification", "metadata.broker.list",
		"sasl.oauthbearer.method", "sasl.oauthbearer.client.secret", "sasl.oauthbearer.config", "sasl.kerberos.keytab",
	}
)

// parse parses a file as the program does that it was written for. Java has
// escape sequences and continuation lines, but for kcat a backslash is an ordinary character.
// Both ignore the spaces around a value.
func parse(text string) (Properties, error) {
	if p := parseKcat(text); p.First(kcatProperties...) != "" && p.First(javaProperties...) == "" {
		return p, nil
	}
	return usertext.ParseLatin1Properties([]byte(text))
}

// parseKcat parses key=value lines. It also takes a colon, so that no setting is ignored because of that.
func parseKcat(text string) Properties {
	p := Properties{}
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if at := strings.IndexAny(line, "=:"); at > 0 && line[0] != '#' {
			p[strings.TrimSpace(line[:at])] = strings.TrimSpace(line[at+1:])
		}
	}
	return p
}

// First returns the first key that is set. It returns "" if no key is set.
func (p Properties) First(keys ...string) string {
	for _, key := range keys {
		if p[key] != "" {
			return key
		}
	}
	return ""
}

// value returns the value of the first key that is set.
func (p Properties) value(keys ...string) string { return p[p.First(keys...)] }

// isTrue reports whether a key is set to true.
func (p Properties) isTrue(key string) bool { return strings.EqualFold(p[key], "true") }

// duration returns the value of a key that has a number of some units, or a default.
func (p Properties) duration(key string, unit, otherwise time.Duration) (time.Duration, error) {
	if p[key] == "" {
		return otherwise, nil
	}
	n, err := strconv.ParseInt(p[key], 10, 32)
	if err != nil || n < 0 || n == 0 && unit == time.Millisecond {
		return 0, fmt.Errorf("%s: must be a positive number", key)
	}
	return time.Duration(n) * unit, nil
}

// isPath reports whether the value of a key names a file.
func isPath(key string) bool {
	key = strings.ToLower(key)
	return strings.HasSuffix(key, ".location") || strings.HasSuffix(key, ".file") || strings.HasSuffix(key, ".keytab") || key == jaas+"keytab"
}

// content returns the content of the file that a key names, or the value of any other key.
func (p Properties) content(key string) ([]byte, error) {
	if !isPath(key) {
		return []byte(p[key]), nil
	}
	data, err := usertext.ReadBytes(p[key], usertext.MaxSettings)
	return data, usertext.HidePath(err)
}

var javaClass = lazy.Regexp(`^[\w$]+(?:\.[\w$]+)+$`)

// class returns the Java class that a key names, without its package, and a name for messages. No password looks like one.
func (p Properties) class(key string) (short, name string) {
	if name = "this class"; javaClass().MatchString(p[key]) {
		name = usertext.Clip(p[key], 200)
	}
	return p[key][strings.LastIndex(p[key], ".")+1:], name
}
