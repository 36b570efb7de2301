package interop

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"software.sslmate.com/src/go-pkcs12"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// The password of all SASL users, and the same as a JAAS value in a properties file. The broker
// reads the second form too, which shows that Kafka and klogfs decode it alike.
const (
	securePassword     = `secret\n "${a};`
	secureJAASPassword = `"secret\\\\n \\"${a};"`
)

// secureBroker is a broker with an authorizer and a listener for each security protocol. It has
// the topics orders and payments. The users admin and scrammer and the certificate of the client
// have all rights. The users in securePlainUsers start with none.
type secureBroker struct {
	*kafkatest.Broker
	admin *kadm.Client
	// addrs has the address for each security protocol.
	addrs map[string]string
	// stores is the directory of the keystores.
	stores string
}

var securePlainUsers = []string{
	"no-read", "no-describe", "loses-topic", "loses-config", "loses-cluster", "no-group", "only-reads", "only-writes", "application", "searcher",
	"hidden-offsets", "unread-offsets", "some-groups", "loses-offsets",
}

func secureStart(t *testing.T) *secureBroker {
	k := kafkatest.Require(t)
	s := &secureBroker{stores: secureStores(t)}
	props := map[string]string{
		"authorizer.class.name":   "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users":             "User:ANONYMOUS;User:admin;User:scrammer;User:CN=client",
		"ssl.client.auth":         "required",
		"ssl.keystore.location":   filepath.Join(s.stores, "broker.p12"),
		"ssl.keystore.password":   "secret",
		"ssl.truststore.location": filepath.Join(s.stores, "trust.jks"),

		"listener.security.protocol.map":                        "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL,SASL_PLAINTEXT:SASL_PLAINTEXT",
		"listener.name.sasl_plaintext.sasl.enabled.mechanisms":  "PLAIN",
		"listener.name.sasl_ssl.sasl.enabled.mechanisms":        "SCRAM-SHA-256,SCRAM-SHA-512",
		"listener.name.sasl_plaintext.plain.sasl.jaas.config":   securePlainModule(),
		"listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config": secureSCRAMModule + ";",
		"listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config": secureSCRAMModule + ";",
	}
	s.Broker = k.NewBroker(t, t.TempDir(), props)
	s.addrs = s.AddListeners("SSL", "SASL_SSL", "SASL_PLAINTEXT")
	s.addrs["PLAINTEXT"] = s.Addr()
	s.Start()
	s.admin = kadm.NewClient(newClient(t, s.Addr()))
	s.addUser(t)
	// The broker applies changes in order, so it knows the user once it accepts records.
	for _, topic := range []string{"orders", "payments"} {
		s.CreateTopic(topic, 1, map[string]string{"retention.ms": "987654321"})
		produceNumbers(t, s.Broker, topic, "0", 0, 100)
	}
	return s
}

const secureSCRAMModule = "org.apache.kafka.common.security.scram.ScramLoginModule required"

func securePlainModule() string {
	module := "org.apache.kafka.common.security.plain.PlainLoginModule required user_admin=" + secureJAASPassword
	for _, user := range securePlainUsers {
		module += " user_" + user + "=" + secureJAASPassword
	}
	return module + ";"
}

// addUser creates the SCRAM user, and a default quota for users.
func (s *secureBroker) addUser(t *testing.T) {
	for _, mechanism := range []kadm.ScramMechanism{kadm.ScramSha256, kadm.ScramSha512} {
		users, err := s.admin.AlterUserSCRAMs(t.Context(), nil,
			[]kadm.UpsertSCRAM{{User: "scrammer", Mechanism: mechanism, Iterations: 4096, Password: securePassword}})
		if err != nil || !users.Ok() {
			t.Fatalf("create the SCRAM user: %v, %v", users, err)
		}
	}
	quotas, err := s.admin.AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user"}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 123456789}},
	}})
	if err != nil || quotas[0].Err != nil {
		t.Fatalf("set the quota: %v, %v", quotas, err)
	}
}

// secureACL returns an ACL that allows an operation on a topic, or on the cluster if topic is "".
func secureACL(user string, operation kadm.ACLOperation, topic string) *kadm.ACLBuilder {
	acl := kadm.NewACLs().Allow("User:" + user).AllowHosts("*").Operations(operation).ResourcePatternType(kadm.ACLPatternLiteral)
	if topic == "" {
		return acl.Clusters()
	}
	return acl.Topics(topic)
}

// grant creates ACLs and waits until the broker has them.
func (s *secureBroker) grant(t *testing.T, acls ...*kadm.ACLBuilder) {
	t.Helper()
	for _, acl := range acls {
		if _, err := s.admin.CreateACLs(t.Context(), acl); err != nil {
			t.Fatal(err)
		}
		s.waitForACL(t, acl, 1)
	}
}

// revoke deletes an ACL and waits until the broker no longer has it.
func (s *secureBroker) revoke(t *testing.T, acl *kadm.ACLBuilder) {
	t.Helper()
	if _, err := s.admin.DeleteACLs(t.Context(), acl); err != nil {
		t.Fatal(err)
	}
	s.waitForACL(t, acl, 0)
}

func (s *secureBroker) waitForACL(t *testing.T, acl *kadm.ACLBuilder, want int) {
	t.Helper()
	fixture.Until(t, func() error {
		got, err := s.admin.DescribeACLs(t.Context(), acl)
		if err == nil && (got[0].Err != nil || len(got[0].Described) != want) {
			return fmt.Errorf("got %+v, want %d ACLs", got, want)
		}
		return err
	})
}

// secureStores returns a directory with a CA and with keys for the broker and the client.
func secureStores(t *testing.T) string {
	fixture.Require(t, "keytool")
	dir := t.TempDir()
	const (
		generate = "-genkeypair -keystore all.p12 -keyalg EC "
		extract  = "-importkeystore -srckeystore all.p12 -srcstorepass secret "
		trust    = "-importcert -alias ca -file ca.pem "
	)
	for _, args := range []string{
		generate + "-alias ca -dname CN=ca -ext bc:c",
		generate + "-alias broker -dname CN=broker -signer ca -ext san=ip:127.0.0.1",
		generate + "-alias client -dname CN=client -signer ca",
		"-exportcert -keystore all.p12 -alias ca -rfc -file ca.pem",
		extract + "-srcalias broker -destkeystore broker.p12",
		extract + "-srcalias client -destkeystore client.p12",
		extract + "-srcalias client -destkeystore client.jks -deststoretype JKS -destkeypass key-secret",
		trust + "-keystore client.p12", // as Kafka's documentation recommends
		trust + "-keystore trust.p12",
		trust + "-keystore trust.jks -storetype JKS",
	} {
		cmd := exec.Command("keytool", strings.Fields(args+" -storepass secret -noprompt -J-XX:TieredStopAtLevel=1")...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("keytool %s: %v\n%s", args, err, out)
		}
	}
	secureExportKey(t, dir)
	return dir
}

// secureExportKey writes the client's key and certificate as PEM. keytool can't export keys.
func secureExportKey(t *testing.T, dir string) {
	key, certificate, _, err := pkcs12.DecodeChain(readFile(t, filepath.Join(dir, "client.p12")), "secret")
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	fixture.WriteFile(t, filepath.Join(dir, "client.key"), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
	fixture.WriteFile(t, filepath.Join(dir, "client.pem"), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate.Raw}))
}
