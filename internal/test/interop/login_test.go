package interop

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"klogfs/internal/test/console"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
	"klogfs/internal/test/logintest"
)

// loginBroker is a broker with Kafka's validator of OAuth tokens, with Kerberos, and with TLS behind an advertised name
// that doesn't exist. It has the topic orders. Its sessions end after sessionLife.
type loginBroker struct {
	*kafkatest.Broker
	issuer *logintest.Issuer
	kdc    *logintest.KDC
	// addrs has the real address of each listener, and certificates the directory with ca.pem and broker.pem.
	addrs        map[string]string
	certificates string
}

const (
	sessionLife    = 4 * time.Second
	advertisedName = "broker1.invalid:9093"
)

func startLoginBroker(t *testing.T) *loginBroker {
	k := kafkatest.Require(t)
	fixture.Require(t, "openssl", "/dev/fuse")
	b := &loginBroker{issuer: logintest.NewIssuer(t), kdc: logintest.NewKDC(t), certificates: t.TempDir()}
	runProgram(t, 0, "sh", "-ec", `cd "$0"; new="openssl req -x509 -nodes -days 2 -newkey ec -pkeyopt ec_paramgen_curve:P-256"
		$new -keyout ca.key -out ca.pem -subj /CN=ca -set_serial -1
		$new -keyout broker.key -out leaf.pem -subj /CN=broker1.invalid -CA ca.pem -CAkey ca.key -addext basicConstraints=CA:false
		cat broker.key leaf.pem >broker.pem`, b.certificates)
	const module = "org.apache.kafka.common.security.oauthbearer.OAuthBearer"
	k = k.With("-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls="+b.issuer.KeysURL, "-Djava.security.krb5.conf="+b.kdc.Config)
	b.Broker = k.NewBroker(t, t.TempDir(), map[string]string{
		"listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,OAUTH:SASL_PLAINTEXT,KRB:SASL_PLAINTEXT,HIDDEN:SASL_SSL",
		"connections.max.reauth.ms":      fmt.Sprint(sessionLife.Milliseconds()),
		"ssl.keystore.type":              "PEM", "ssl.keystore.location": filepath.Join(b.certificates, "broker.pem"),
		"sasl.kerberos.service.name": "kafka", "sasl.oauthbearer.jwks.endpoint.url": b.issuer.KeysURL,
		"sasl.oauthbearer.expected.audience": "kafka", "sasl.oauthbearer.expected.issuer": "test",

		"listener.name.oauth.sasl.enabled.mechanisms":                         "OAUTHBEARER",
		"listener.name.oauth.oauthbearer.sasl.jaas.config":                    module + "LoginModule required;",
		"listener.name.oauth.oauthbearer.sasl.server.callback.handler.class":  module + "ValidatorCallbackHandler",
		"listener.name.hidden.sasl.enabled.mechanisms":                        "OAUTHBEARER",
		"listener.name.hidden.oauthbearer.sasl.jaas.config":                   module + "LoginModule required;",
		"listener.name.hidden.oauthbearer.sasl.server.callback.handler.class": module + "ValidatorCallbackHandler",
		"listener.name.krb.sasl.enabled.mechanisms":                           "GSSAPI",
		"listener.name.krb.gssapi.sasl.jaas.config":                           kerberosModule(b.kdc.Add("kafka/localhost"), "kafka/localhost"),
	})
	b.addrs = b.AddListeners("OAUTH", "KRB", "HIDDEN")
	b.Advertise("HIDDEN", advertisedName)
	b.addrs["KRB"] = strings.Replace(b.addrs["KRB"], "127.0.0.1", "localhost", 1)
	b.Advertise("KRB", b.addrs["KRB"])
	b.Start()
	newKafkaClient(t, b.Addr()).createOrders()
	return b
}

func kerberosModule(keytab, principal string) string {
	return fmt.Sprintf(`com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true keyTab="%s" principal="%s@%s";`, keytab, principal, logintest.Realm)
}

// privateFile writes a file that only its owner can read.
func privateFile(t *testing.T, text string) string {
	name := filepath.Join(t.TempDir(), "client.properties")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

const bothOrders = `{"id":1,"item":"tea"}` + "\n" + `{"id":2,"item":"milk"}` + "\n"

// checkReads checks that klogfs cat prints the orders. args has the cluster and its flags, and env more variables.
func checkReads(t *testing.T, env []string, args ...string) {
	t.Helper()
	out, stderr := runProgram(t, 0, "env", slices.Concat(env, []string{klogfsBinary(t), "cat"}, args, []string{"orders"})...)
	if out != bothOrders || stderr != "" {
		t.Errorf("%q: got %q and the messages %q", args, out, stderr)
	}
}

// checkRefused checks the message of a command that can't connect. All secrets of these tests contain "secret" or are JWTs.
func checkRefused(t *testing.T, env, args []string, parts ...string) {
	t.Helper()
	_, stderr := runProgram(t, 1, "env", slices.Concat(env, []string{klogfsBinary(t), "topic", "list"}, args)...)
	if secureCheckLine(t, stderr, parts...); hasSecret(stderr) || t.Failed() {
		t.Errorf("the message lacks a part, or has a secret: %s", stderr)
	}
}

func hasSecret(text string) bool {
	return strings.Contains(text, "secret/") || strings.Contains(text, "eyJ")
}

// TestLogins runs the logins that need other servers than a broker.
func TestLogins(t *testing.T) {
	t.Parallel()
	b := startLoginBroker(t)
	t.Run("OAuth", b.withOAuth)
	t.Run("Kerberos", b.withKerberos)
	t.Run("IAM", b.withIAM)
	t.Run("tunnel", b.behindTunnel)
	t.Run("page", b.runsPage)
	t.Run("renewal", b.renews)
	t.Run("restore", b.restores)
}

func (b *loginBroker) withOAuth(t *testing.T) {
	cluster := "kafka://" + b.addrs["OAUTH"]
	java := b.issuer.Properties("ann")
	// Kafka's own tool shows that this file is a right one.
	kafkatest.Require(t).With("-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls="+b.issuer.TokenURL).
		Run(t, "org.apache.kafka.tools.TopicCommand", "--list", "--bootstrap-server", b.addrs["OAUTH"], "--command-config", privateFile(t, java))
	token := privateFile(t, b.issuer.Token("ann", "kafka", time.Hour)+"\n")
	for _, text := range []string{java, java + "sasl.oauthbearer.token.endpoint.url=file://" + token, java + "klogfs.oauth.command=cat " + token} {
		checkReads(t, nil, "--command-config", privateFile(t, text), cluster)
	}
	checkReads(t, nil, "--command-config", privateFile(t, java), "--bootstrap-server", "SASL_PLAINTEXT://"+b.addrs["OAUTH"])
	expired := privateFile(t, b.issuer.Token("ann", "kafka", -time.Hour))
	for text, want := range map[string]string{
		"sasl.oauthbearer.scope=aud-other":                                `the audience "aud-other"`,
		"sasl.oauthbearer.client.credentials.client.secret=wrong+secret/": "invalid_client",
		"sasl.oauthbearer.token.endpoint.url=file://" + expired:           "the token expired at",
	} {
		checkRefused(t, nil, []string{"--command-config", privateFile(t, java+text), cluster}, want)
	}
}

func (b *loginBroker) withKerberos(t *testing.T) {
	const service = "security.protocol=SASL_PLAINTEXT\nsasl.kerberos.service.name=kafka\n"
	cluster, keytab, cache := "kafka://"+b.addrs["KRB"], b.kdc.Add("ann"), filepath.Join(t.TempDir(), "tickets")
	b.kdc.Run("kinit", "-k", "-t", keytab, "-c", cache, "ann")
	env := []string{"KRB5_CONFIG=" + b.kdc.Config, "KRB5CCNAME=FILE:" + cache}
	for _, text := range []string{
		"sasl.jaas.config=" + kerberosModule("file:"+keytab, "ann"),
		"sasl.mechanisms=GSSAPI\nsasl.kerberos.principal=ann\nsasl.kerberos.keytab=" + keytab,
		"sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required useTicketCache=true;",
	} {
		checkReads(t, env, "--command-config", privateFile(t, service+text), cluster)
	}
	options := "KAFKA_OPTS=-Djava.security.krb5.conf=" + b.kdc.Config + " -Djava.security.auth.login.config=" + privateFile(t, "KafkaClient {\n"+kerberosModule(keytab, "ann")+"\n};")
	checkReads(t, []string{options}, "--command-config", privateFile(t, service), cluster)

	b.kdc.Add("other/localhost")
	checkRefused(t, env, []string{"--command-config", privateFile(t, service+"sasl.kerberos.service.name=other"), cluster}, "GSSAPI", `"ann"`, "other/HOST")
	checkRefused(t, env, []string{"--command-config", privateFile(t, service+"sasl.kerberos.service.name=none"), cluster}, "none/localhost")
}

// iamProxy returns the flags and the variables with which klogfs reaches the broker as if it were one of MSK.
func (b *loginBroker) iamProxy(t *testing.T) (args, env []string) {
	host, _, _ := net.SplitHostPort(b.Addr())
	verifier := logintest.IAM{Region: "eu-west-1", Host: host, Keys: map[string]string{"AKIAMADEUP": "made-up/secret/"}}
	proxy := kafkatest.Proxy{Mechanism: "AWS_MSK_IAM", SessionMillis: sessionLife.Milliseconds(), Login: func(message []byte) error {
		_, err := verifier.Verify(message)
		return err
	}}
	return []string{"--connect-to", b.Addr() + "=" + proxy.Start(t, b.Addr()), "kafka://" + b.Addr()}, awsVariables("made-up/secret/")
}

// awsVariables returns made-up credentials. They hide those of the machine, and turn off metadata look-ups.
func awsVariables(secret string) []string {
	return []string{
		"AWS_EC2_METADATA_DISABLED=true", "AWS_CONFIG_FILE=/dev/null", "AWS_SHARED_CREDENTIALS_FILE=/dev/null", "AWS_PROFILE=",
		"AWS_ACCESS_KEY_ID=AKIAMADEUP", "AWS_SECRET_ACCESS_KEY=" + secret, "AWS_SESSION_TOKEN=", "AWS_REGION=eu-west-1",
	}
}

const iamProperties = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=AWS_MSK_IAM\n" +
	"sasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required;\nsasl.client.callback.handler.class=software.amazon.msk.auth.iam.IAMClientCallbackHandler\n"

func (b *loginBroker) withIAM(t *testing.T) {
	args, env := b.iamProxy(t)
	bearer := "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\nsasl.login.callback.handler.class=software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler"
	for _, text := range []string{iamProperties, bearer} {
		checkReads(t, env, append([]string{"--command-config", privateFile(t, text)}, args...)...)
	}
	checkRefused(t, awsVariables("wrong/secret/"), append(args, "--command-config", privateFile(t, iamProperties)), "signature doesn't match", "kafka-cluster:Connect")
}

// TestIAMVerifier checks the verifier of the other tests with a message of AWS's own library.
func TestIAMVerifier(t *testing.T) {
	t.Parallel()
	const host = "b-1.orders.abc123.c2.kafka.eu-west-1.amazonaws.com"
	library := kafkatest.RequireJars(t, "software.amazon.msk", "aws-msk-iam-auth", "2.4.0").With("-Daws.disableEc2Metadata=true")
	message := library.Run(t, "testdata/SignIAM.java", host, "AKIAMADEUP", "made-up", "a+b/c=")
	verifier := logintest.IAM{Region: "eu-west-1", Host: host, Keys: map[string]string{"AKIAMADEUP": "made-up"}, Tokens: map[string]string{"AKIAMADEUP": "a+b/c="}}
	if _, err := verifier.Verify(message); err != nil {
		t.Errorf("%v: %s", err, message)
	}
	verifier.Keys["AKIAMADEUP"] = "another"
	if _, err := verifier.Verify(message); err == nil {
		t.Error("another key was accepted")
	}
}

// hiddenProperties returns the file for the listener behind the name that doesn't exist.
func (b *loginBroker) hiddenProperties() string {
	return b.issuer.Properties("ann") + "security.protocol=SASL_SSL\nssl.truststore.type=PEM\nssl.truststore.location=" + filepath.Join(b.certificates, "ca.pem") + "\n"
}

func (b *loginBroker) behindTunnel(t *testing.T) {
	file, route, socks := privateFile(t, b.hiddenProperties()), advertisedName+"="+b.addrs["HIDDEN"], logintest.NewSOCKS(t, "-u", "ann", "-P", "secret/")
	cluster, proxy := "kafka://"+advertisedName, "socks5h://ann:secret%2F@"+socks
	checkReads(t, nil, "--command-config", file, "--connect-to", route, cluster)
	checkReads(t, nil, "--command-config", file, "--connect-to", route, "--proxy", proxy, cluster)
	checkReads(t, nil, "--proxy", proxy, "kafka://"+b.Addr())
	checkReads(t, nil, "@"+privateFile(t, b.hiddenProperties()+"bootstrap.servers=SASL_SSL://"+advertisedName+"\nklogfs.connect.to="+route+"\nklogfs.proxy="+proxy))
	checkRefused(t, nil, []string{"--command-config", file, "--connect-to", route, "--proxy", "socks5h://" + socks, cluster}, "SOCKS proxy "+socks)
	checkRefused(t, nil, []string{"--command-config", file, "kafka://" + b.addrs["HIDDEN"]}, "not for 127.0.0.1", "broker1.invalid", "--connect-to")
	checkRefused(t, nil, []string{"--command-config", file, "--connect-to", "other.invalid:1=" + b.addrs["HIDDEN"], "kafka://other.invalid:1"}, "not for other.invalid")
}

// renews writes through a mount with each login, and mirrors the records, until several tokens and sessions have ended.
// Then the file gets another client, whose first token the broker rejects.
func (b *loginBroker) renews(t *testing.T) {
	c := newKafkaClient(t, b.Addr())
	b.issuer.Set(2*sessionLife, 0)
	oauth, command := privateFile(t, b.issuer.Properties("ann")), privateFile(t, "")
	iamArgs, iamEnv := b.iamProxy(t)
	kerberos := privateFile(t, "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=GSSAPI\nsasl.jaas.config="+kerberosModule(b.kdc.Add("bob"), "bob"))
	mounts := map[string]*mount{
		"oauth":    newMount(t, "kafka://"+b.addrs["OAUTH"], "--command-config", oauth, "--timeout", endlessTimeout, "--log-level", "debug"),
		"kerberos": newMountWith(t, []string{"KRB5_CONFIG=" + b.kdc.Config}, "kafka://"+b.addrs["KRB"], "--command-config", kerberos, "--timeout", endlessTimeout),
		"iam":      newMountWith(t, iamEnv, iamArgs[2], iamArgs[0], iamArgs[1], "--command-config", privateFile(t, iamProperties), "--timeout", endlessTimeout),
	}
	for topic, m := range mounts {
		c.createTopic(topic, 1, 1, nil)
		m.waitForTopic(topic)
	}
	mirror := c.newMirror("--command-config", privateFile(t, b.issuer.Properties("mirror")))
	mirror.url = "kafka://" + b.addrs["OAUTH"]
	mirror.follow()
	var lines []byte
	writeUntil := func(done func() bool) {
		fixture.Eventually(t, func() bool {
			line := fmt.Sprint(len(lines))
			for topic, m := range mounts {
				m.mustEcho(topic+"-0/write", line)
			}
			lines = append(lines, line+"\n"...)
			return done()
		})
	}
	before := len(b.issuer.Requests())
	writeUntil(func() bool {
		return len(slices.DeleteFunc(b.issuer.Requests()[before:], func(r logintest.Request) bool { return r.User != "ann" })) >= 2
	})
	fixture.WriteFile(t, command, fmt.Appendf(nil, "if [ -e $0.ran ]; then touch $0.again; echo %s; else touch $0.ran; echo %s; fi",
		b.issuer.Token("carol", "kafka", time.Hour), b.issuer.Token("carol", "other", time.Hour)))
	fixture.WriteFile(t, oauth, []byte(b.issuer.Properties("ann")+"klogfs.oauth.command=sh "+command))
	writeUntil(func() bool {
		_, err := os.Stat(command + ".again")
		return err == nil
	})
	copied := newMount(t, mirror.dir)
	for topic, m := range mounts {
		checkEqual(t, topic, c.kcat(topic, 0), lines)
		copied.waitForValues(topic+"-0", lines)
		if public := string(m.read("status.json")) + m.stderr.String(); hasSecret(public) {
			t.Errorf("the status or the log has a secret: %s", public)
		}
	}
}

// runsPage runs the sections about named clusters and tunnels.
func (b *loginBroker) runsPage(t *testing.T) {
	fixture.Require(t, "bash")
	dir, steps := t.TempDir(), console.Load(t, "docs/login.md", "Named clusters")
	fixture.MkdirAll(t, filepath.Join(dir, ".config", "klogfs"))
	file := strings.NewReplacer(
		"broker1:9093,broker2:9093", b.addrs["OAUTH"], "SASL_SSL", "SASL_PLAINTEXT", "https://login.example.com/token", b.issuer.TokenURL,
		"https://registry.example.com", "http://"+kafkatest.ReserveAddr(t),
	).Replace(steps[0].Want)
	fixture.WriteFile(t, filepath.Join(dir, ".config", "klogfs", "prod.properties"), []byte(file))
	fixture.WriteFile(t, filepath.Join(dir, ".config", "klogfs", "secrets"), []byte("prod="+logintest.Secret))
	_, socksPort, _ := strings.Cut(logintest.NewSOCKS(t), ":")
	shell := newKafkaClient(t, b.Addr()).newPageShell(dir, "localhost:1080", "localhost:"+socksPort, "localhost:19092", b.Addr())
	steps[0].Want = file
	shell.MustRun(t, steps...)
	shell.MustRun(t, console.Load(t, "docs/login.md", "Tunnels")...)
}
