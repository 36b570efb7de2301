package cluster

import (
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
)

// Config says how a client connects to a cluster. The zero value means PLAINTEXT: no
// encryption and no authentication.
type Config struct {
	// tls is nil without TLS. Its ServerName must be set for each broker.
	tls *tls.Config
	// sasl is nil without SASL.
	sasl sasl.Mechanism
	// user is the SASL user, or else the subject of the client certificate, or else empty.
	user string
	// clientID is client.id, or empty if that is not set.
	clientID string
	// timeout is request.timeout.ms, or 0 if that is not set.
	timeout time.Duration
}

// ReadConfig reads a client.properties file of Kafka's tools or a configuration file of kcat,
// and the certificates and keys that the file refers to. It ignores properties that it doesn't
// know. Its errors never contain a password.
func ReadConfig(path string) (Config, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return Config{}, fmt.Errorf("read client configuration: %w", err)
	}
	c, err := parseConfig(string(text))
	if err != nil {
		return Config{}, fmt.Errorf("%s: %w", path, err)
	}
	return c, nil
}

func parseConfig(text string) (Config, error) {
	p, err := parseClientProperties(text)
	if err != nil {
		return Config{}, err
	}
	useTLS, useSASL, err := p.securityProtocol()
	if err != nil {
		return Config{}, err
	}
	c := Config{clientID: p["client.id"]}
	if c.timeout, err = p.requestTimeout(); err != nil {
		return Config{}, err
	}
	if useTLS {
		if c.tls, c.user, err = p.tlsConfig(); err != nil {
			return Config{}, err
		}
	}
	if useSASL {
		if c.sasl, c.user, err = p.saslMechanism(); err != nil {
			return Config{}, err
		}
	}
	return c, nil
}

// securityProtocol reports which layers security.protocol selects. Credentials for another
// layer are an error, because the connection would be less secure than the user expects.
func (p clientProperties) securityProtocol() (useTLS, useSASL bool, err error) {
	switch strings.ToUpper(p["security.protocol"]) {
	case "", "PLAINTEXT":
	case "SSL":
		useTLS = true
	case "SASL_PLAINTEXT":
		useSASL = true
	case "SASL_SSL":
		useTLS, useSASL = true, true
	default:
		return false, false, errors.New("security.protocol: must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL")
	}
	if key := p.first("sasl.jaas.config", "sasl.username", "sasl.password"); key != "" && !useSASL {
		return false, false, fmt.Errorf("%s: has no effect; remove it, or set security.protocol to SASL_SSL or SASL_PLAINTEXT", key)
	}
	if key := p.first(tlsProperties...); key != "" && !useTLS {
		return false, false, fmt.Errorf("%s: has no effect; remove it, or set security.protocol to SSL or SASL_SSL", key)
	}
	return useTLS, useSASL, nil
}

func (p clientProperties) requestTimeout() (time.Duration, error) {
	value := p["request.timeout.ms"]
	if value == "" {
		return 0, nil
	}
	ms, err := strconv.ParseInt(value, 10, 32)
	if err != nil || ms <= 0 {
		return 0, errors.New("request.timeout.ms: must be a positive number of milliseconds")
	}
	return time.Duration(ms) * time.Millisecond, nil
}
