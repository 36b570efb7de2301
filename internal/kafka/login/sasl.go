package login

import (
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

const supportedMechanisms = "PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512"

// saslMechanism returns the SASL mechanism with its credentials, and the name of the user.
func saslMechanism(p Properties) (sasl.Mechanism, string, error) {
	var newMechanism func(scram.Auth) sasl.Mechanism
	key := p.First("sasl.mechanism", "sasl.mechanisms")
	switch name := strings.ToUpper(p[key]); name {
	case "PLAIN":
		newMechanism = func(a scram.Auth) sasl.Mechanism { return plain.Auth{User: a.User, Pass: a.Pass}.AsMechanism() }
	case "SCRAM-SHA-256":
		newMechanism = scram.Auth.AsSha256Mechanism
	case "SCRAM-SHA-512":
		newMechanism = scram.Auth.AsSha512Mechanism
	case "":
		return nil, "", fmt.Errorf("sasl.mechanism: not set, and the default GSSAPI is not supported; use %s", supportedMechanisms)
	case "GSSAPI", "OAUTHBEARER", "AWS_MSK_IAM":
		return nil, "", fmt.Errorf("%s: %s is not supported; use %s", key, name, supportedMechanisms)
	default:
		return nil, "", fmt.Errorf("%s: must be %s", key, supportedMechanisms)
	}
	if key := p.First("sasl.client.callback.handler.class", "sasl.login.callback.handler.class", "sasl.login.class"); key != "" {
		return nil, "", fmt.Errorf("%s: klogfs can't run Java classes; remove it, and give the password in sasl.jaas.config", key)
	}
	auth, err := saslCredentials(p)
	if err != nil {
		return nil, "", err
	}
	return newMechanism(auth), auth.User, nil
}

func saslCredentials(p Properties) (scram.Auth, error) {
	jaas, key := p["sasl.jaas.config"], p.First("sasl.username", "sasl.password")
	switch {
	case jaas != "" && key != "":
		return scram.Auth{}, fmt.Errorf("%s: conflicts with sasl.jaas.config; remove one of them", key)
	case jaas != "":
		return jaasCredentials(jaas)
	case p["sasl.username"] == "" || p["sasl.password"] == "":
		return scram.Auth{}, errors.New("security.protocol: SASL needs sasl.jaas.config, or both sasl.username and sasl.password")
	}
	return scram.Auth{User: p["sasl.username"], Pass: p["sasl.password"]}, nil
}

func jaasCredentials(text string) (scram.Auth, error) {
	options, err := parseJAAS(text)
	if err != nil {
		return scram.Auth{}, fmt.Errorf(`sasl.jaas.config: %w; write MODULE required username="..." password="...";`+
			" on one line, or end each line with a backslash", err)
	}
	if options["username"] == "" || options["password"] == "" {
		return scram.Auth{}, errors.New("sasl.jaas.config: needs the options username and password")
	}
	return scram.Auth{
		User:    options["username"],
		Pass:    options["password"],
		IsToken: strings.EqualFold(options["tokenauth"], "true"),
	}, nil
}
