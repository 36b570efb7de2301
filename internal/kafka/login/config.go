package login

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
)

// Config says how a client connects to a cluster. The zero value means PLAINTEXT: no
// encryption and no authentication.
type Config struct {
	// TLS is nil without TLS. Its ServerName must be set for each broker.
	TLS *tls.Config
	// SASL is nil without SASL.
	SASL sasl.Mechanism
	// User is the SASL user, or else the subject of the client certificate, or else empty.
	User string
	// ClientID is client.id, or empty if that is not set.
	ClientID string
	// Timeout is request.timeout.ms, or 0 if that is not set.
	Timeout time.Duration

	// ReadCommitted is set if isolation.level is read_committed. The client's users must honor it.
	ReadCommitted bool
	// Warnings has lines about keys that have no effect.
	Warnings string
}

// ReadConfig reads a client.properties file of Kafka's tools or a configuration file of kcat,
// and the certificates and keys that the file refers to. It ignores properties that only
// tune a client. Its errors never contain a password.
func ReadConfig(path string) (Config, error) {
	p, err := Read(path)
	if err != nil {
		return Config{}, err
	}
	c, err := newConfig(p)
	if err != nil {
		return Config{}, fmt.Errorf("%s: %w", path, err)
	}
	return c, nil
}

func newConfig(p Properties) (Config, error) {
	useTLS, useSASL, err := securityProtocol(p)
	if err != nil {
		return Config{}, err
	}
	if err := p.CheckPlaceholders(); err != nil {
		return Config{}, err
	}
	c := Config{ClientID: p["client.id"], Warnings: strings.Join(p.Warnings(), "\n")}
	switch strings.ToLower(p["isolation.level"]) {
	case "read_committed":
		c.ReadCommitted = true
	case "read_uncommitted", "":
	default:
		return Config{}, errors.New("isolation.level: must be read_committed or read_uncommitted")
	}
	if c.Timeout, err = requestTimeout(p); err != nil {
		return Config{}, err
	}
	if useTLS {
		if c.TLS, c.User, err = p.TLS(); err != nil {
			return Config{}, err
		}
	}
	if useSASL {
		if c.SASL, c.User, err = saslMechanism(p); err != nil {
			return Config{}, err
		}
	}
	return c, nil
}

// securityProtocol reports which layers security.protocol selects. Credentials for another
// layer are an error, because the connection would be less secure than the user expects.
func securityProtocol(p Properties) (useTLS, useSASL bool, err error) {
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
	if key := p.First("sasl.jaas.config", "sasl.username", "sasl.password"); key != "" && !useSASL {
		return false, false, fmt.Errorf("%s: has no effect; remove it, or set security.protocol to SASL_SSL or SASL_PLAINTEXT", key)
	}
	if key := p.FirstTLSKey(); key != "" && !useTLS {
		return false, false, fmt.Errorf("%s: has no effect; remove it, or set security.protocol to SSL or SASL_SSL", key)
	}
	return useTLS, useSASL, nil
}

func requestTimeout(p Properties) (time.Duration, error) {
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

// ID returns the name that the client gives to brokers.
func (c Config) ID() string { return cmp.Or(c.ClientID, "klogfs") }
