package login

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/login/kerberos"
	"klogfs/internal/kafka/login/msk"
	"klogfs/internal/kafka/login/oauth"
)

const supportedMechanisms = "PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER, GSSAPI or AWS_MSK_IAM"

// saslProperties provide credentials.
var saslProperties = []string{
	jaasKey, "sasl.username", "sasl.password", "sasl.kerberos.keytab", commandKey,
	"sasl.oauthbearer.token.endpoint.url", "sasl.oauthbearer.client.secret", "sasl.oauthbearer.client.credentials.client.secret",
}

// handlerKeys name the Java classes that get credentials.
var handlerKeys = []string{"sasl.login.callback.handler.class", "sasl.client.callback.handler.class", "sasl.login.class"}

// mechanism is a way to log in, with its credentials.
type mechanism interface {
	sasl.Mechanism
	// User returns the name for ACLs, as far as it is known.
	User() string
	// Rejected is called if a broker has refused the login. It returns advice.
	Rejected() string
}

func (p Properties) mechanism(opts Options) (mechanism, error) {
	key := cmp.Or(p.First("sasl.mechanism", "sasl.mechanisms"), "sasl.mechanism")
	switch name := strings.ToUpper(p[key]); {
	case name == "PLAIN":
		return p.passwordLogin(func(a scram.Auth) sasl.Mechanism { return plain.Auth{User: a.User, Pass: a.Pass}.AsMechanism() })
	case name == "SCRAM-SHA-256":
		return p.passwordLogin(scram.Auth.AsSha256Mechanism)
	case name == "SCRAM-SHA-512":
		return p.passwordLogin(scram.Auth.AsSha512Mechanism)
	case name == "AWS_MSK_IAM", name == "OAUTHBEARER" && p[commandKey] == "" && p.hasHandler("IAMOAuthBearerLoginCallbackHandler"):
		return p.mskLogin(opts.Log)
	case name == "OAUTHBEARER":
		return p.Tokens(opts)
	case name == "GSSAPI", name == "" && p.First(slices.Concat(endpointKeys, []string{"sasl.username", "sasl.password", jaas + "password", commandKey})...) == "":
		return p.kerberosLogin()
	case name == "":
		return nil, fmt.Errorf("%s: not set; set it to %s", key, supportedMechanisms)
	}
	return nil, fmt.Errorf("%s: must be %s", key, supportedMechanisms)
}

func (p Properties) hasHandler(name string) bool {
	return slices.ContainsFunc(handlerKeys, func(key string) bool {
		class, _ := p.class(key)
		return class == name
	})
}

// checkHandlers returns an error for a Java class, unless klogfs does the same as that.
func (p Properties) checkHandlers(advice string, known ...string) error {
	known = append(known, "", "DefaultLogin", "SaslClientCallbackHandler")
	for _, key := range handlerKeys {
		if class, name := p.class(key); !slices.Contains(known, class) {
			return fmt.Errorf("%s: klogfs can't run %s; %s", key, name, advice)
		}
	}
	return nil
}

// password logs in with PLAIN or SCRAM.
type password struct {
	sasl.Mechanism
	user string
}

// User implements mechanism.
func (p password) User() string { return p.user }

// Rejected implements mechanism.
func (password) Rejected() string { return "check the user name and password" }

func (p Properties) passwordLogin(newMechanism func(scram.Auth) sasl.Mechanism) (mechanism, error) {
	if err := p.checkHandlers("remove it, and give the password in " + jaasKey); err != nil {
		return nil, err
	}
	auth, err := p.userAndPassword()
	return password{newMechanism(auth), auth.User}, err
}

func (p Properties) userAndPassword() (scram.Auth, error) {
	auth := scram.Auth{User: p.value("sasl.username", jaas+"username"), Pass: p.value("sasl.password", jaas+"password"), IsToken: p.isTrue(jaas + "tokenauth")}
	switch key := p.First("sasl.username", "sasl.password"); {
	case p[jaasKey] != "" && key != "" && (auth.User != p[jaas+"username"] || auth.Pass != p[jaas+"password"]):
		return auth, fmt.Errorf("%s: conflicts with %s; remove one of them", key, jaasKey)
	case auth.User != "" && auth.Pass != "":
		return auth, nil
	case p[jaasKey] != "":
		return auth, errors.New(jaasKey + ": needs the options username and password")
	}
	return auth, errors.New("security.protocol: SASL needs " + jaasKey + ", or both sasl.username and sasl.password")
}

func (p Properties) mskLogin(log *slog.Logger) (mechanism, error) {
	return &msk.Mechanism{Log: log, Settings: msk.Settings{
		Profile: p[jaas+"awsProfileName"], Role: p[jaas+"awsRoleArn"], Session: p[jaas+"awsRoleSessionName"],
		ExternalID: p[jaas+"awsRoleExternalId"], RoleRegion: p[jaas+"awsStsRegion"],
		RoleKeyID: p[jaas+"awsRoleAccessKeyId"], RoleSecretKey: p[jaas+"awsRoleSecretAccessKey"], SessionToken: p[jaas+"awsRoleSessionToken"],
	}}, p.checkHandlers("remove it to use the credentials that the AWS SDK finds", "IAMClientCallbackHandler", "IAMOAuthBearerLoginCallbackHandler")
}

func (p Properties) kerberosLogin() (mechanism, error) {
	s := kerberos.Settings{
		Service: cmp.Or(p.value("sasl.kerberos.service.name", jaas+"serviceName"), "kafka"),
		Config:  cmp.Or(javaOption("java.security.krb5.conf"), os.Getenv("KRB5_CONFIG"), "/etc/krb5.conf"),
		Keytab:  p.value("sasl.kerberos.keytab", jaas+"keyTab"), Cache: p[jaas+"ticketCache"],
		Principal: p[jaas+"principal"],
	}
	if p["sasl.kerberos.keytab"] != "" { // otherwise librdkafka takes any ticket
		s.Principal = p["sasl.kerberos.principal"]
	}
	s.UseKeytab = p["sasl.kerberos.keytab"] != "" || p.isTrue(jaas+"useKeyTab")
	s.TryCache = p.isTrue(jaas + "useTicketCache")
	return kerberos.New(s), p.checkHandlers("remove it, and give a keytab or run kinit", "KerberosLogin", "KerberosClientCallbackHandler")
}

// SASL returns the mechanism for a client, or nil without SASL. Its errors are of the type *Error.
func (c Config) SASL() sasl.Mechanism {
	if now := c.current().sasl; now != nil {
		return renewedMechanism{c, now.Name()}
	}
	return nil
}

type renewedMechanism struct {
	config Config
	name   string
}

// Name implements sasl.Mechanism.
func (m renewedMechanism) Name() string { return m.name }

// Authenticate implements sasl.Mechanism. It hides the causes of errors: a client would take them for the broker's.
func (m renewedMechanism) Authenticate(ctx context.Context, address string) (sasl.Session, []byte, error) {
	ctx, cancel := context.WithTimeout(ctx, credentialsTimeout)
	defer cancel()
	session, message, err := m.config.current().sasl.Authenticate(ctx, address)
	if err != nil {
		temporary := errors.Is(err, oauth.ErrUnavailable) || errors.Is(err, kerberos.ErrUnavailable) || errors.As(err, new(*net.OpError)) || ctx.Err() != nil
		return nil, nil, &Error{text: usertext.Escape(err.Error()), Denied: !temporary, Temporary: temporary}
	}
	return session, message, nil
}

// credentialsTimeout ends a search for credentials that has no limit of its own.
const credentialsTimeout = 5 * time.Minute

// Prepare gets the credentials for a broker. If that fails or takes too long, the error is not taken for the broker's.
func (c Config) Prepare(ctx context.Context, address string) (err error) {
	// A broker's ticket isn't needed unless that broker answers.
	if m := c.SASL(); m != nil && m.Name() != "GSSAPI" {
		_, _, err = m.Authenticate(ctx, address)
	}
	return err
}

// Rejected returns the error for a login that a broker has refused for a reason. The next one gets new credentials.
func (c Config) Rejected(broker, reason string) *Error {
	now := c.current()
	text := broker + " rejected the " + now.sasl.Name() + " login"
	if user := now.sasl.User(); user != "" {
		text += fmt.Sprintf(" of user %.200q", user)
	}
	var token string
	if tokens, ok := now.sasl.(*Tokens); ok {
		token = tokens.Last().Value
	}
	// Brokers say nothing useful about a password, and each attempt with it may count towards locking the account.
	_, isPassword := now.sasl.(password)
	if !isPassword && reason != "" {
		text += " (" + oauth.Redact(reason, token) + ")"
	}
	temporary := !isPassword && now.rejections.add()
	return &Error{text: text + ": " + now.sasl.Rejected(), Denied: !temporary, Temporary: temporary}
}

// rejections is a series of refused logins. It is safe for concurrent use.
type rejections struct {
	mu          sync.Mutex
	first, last time.Time
}

// add notes a rejection. It reports whether the series is so short that new credentials haven't been tried yet.
func (r *rejections) add() bool {
	const short, over = 3 * time.Second, time.Minute
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.last) > over {
		r.first = time.Now()
	}
	r.last = time.Now()
	return time.Since(r.first) < timelimit.Of(short)
}

// Grant returns how to allow the user an operation. resource is the kind of a resource, and its name as a word for a shell.
func (c Config) Grant(operation, resource string) string {
	if _, isIAM := c.current().sasl.(*msk.Mechanism); isIAM {
		kind, _, _ := strings.Cut(resource, " ")
		return fmt.Sprintf("allow %s for the %s in the IAM policy", msk.Action(kind, operation), resource)
	}
	principal := strings.ReplaceAll("User:"+cmp.Or(c.User(), "ANONYMOUS"), "'", `'\''`)
	return fmt.Sprintf("add an ACL with kafka-acls.sh --add --allow-principal '%s' --operation %s --%s", principal, operation, resource)
}
