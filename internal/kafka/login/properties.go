// Package login reads the configuration files of Kafka's clients: TLS with its certificates and keys, and SASL.
package login

import (
	"errors"
	"fmt"
	"os"
	"strings"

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
	}
)

// Read reads a client.properties file of Kafka's tools or a configuration file of kcat.
func Read(path string) (Properties, error) {
	text, err := usertext.ReadFile(path, usertext.MaxSettings)
	if err != nil {
		return nil, fmt.Errorf("read client configuration: %w", err)
	}
	p, err := parse(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return p, nil
}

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

// content returns the content of the file that a *.location property names, or the value of
// any other property.
func (p Properties) content(key string) ([]byte, error) {
	if !strings.HasSuffix(key, ".location") {
		return []byte(p[key]), nil
	}
	data, err := usertext.ReadBytes(p[key], usertext.MaxSettings)
	if pathErr, ok := errors.AsType[*os.PathError](err); ok {
		return nil, pathErr.Err
	}
	if err == nil && !isJKS(data) && !isPKCS12(data) {
		err = usertext.CheckEncoding(data)
	}
	return data, err
}
