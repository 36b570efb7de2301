package interop

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"klogfs/internal/test/fixture"
)

// secureTimeout limits the time for one run of klogfs mirror.
const secureTimeout = 2 * time.Minute

// TestSecureBroker runs klogfs mirror and klogfs mount with a broker that has TLS, SASL and ACLs.
//
// On the mount of a cluster, klogfs cat needs no --command-config, and the mount's --timeout applies. A topic that the user
// may not read is an error that asks for an ACL. A pattern leaves out the topics that the user may not describe.
func TestSecureBroker(t *testing.T) {
	t.Parallel()
	s := secureStart(t)
	t.Run("connects", s.connects)
	t.Run("can't connect", s.failsToConnect)
	t.Run("pages", s.runsPages)
	t.Run("no Read", s.withoutRead)
	t.Run("no Describe", s.withoutDescribe)
	t.Run("topic rights withdrawn", s.losesTopic)
	t.Run("DescribeConfigs withdrawn", s.losesConfig)
	t.Run("cluster rights withdrawn", s.losesCluster)
	t.Run("no DescribeConfigs on a group", s.withoutGroupConfig)
	t.Run("mount", s.mounts)
}

func secureTLS(truststore, keystore string) string {
	return "security.protocol=SSL\nssl.truststore.location=" + truststore + "\nssl.keystore.location=" + keystore +
		"\nssl.truststore.password=secret\nssl.keystore.password=secret\n"
}

func securePlain(user string) string {
	return "security.protocol=sasl_plaintext\nsasl.mechanisms=PLAIN\nsasl.username=" + user + "\nsasl.password=" + securePassword + "\n"
}

func secureSCRAM(mechanism, password string) string {
	return "security.protocol=SASL_SSL\nssl.truststore.type=PEM\nssl.truststore.location=ca.pem\nsasl.mechanism=" + mechanism +
		"\nsasl.jaas.config=" + secureSCRAMModule + " \\\n  username=\"scrammer\" password=" + password + ";\n"
}

func (s *secureBroker) connects(t *testing.T) {
	for _, tt := range []struct{ name, listener, config string }{
		{"JKS", "SSL", secureTLS("trust.jks", "client.jks") + "ssl.key.password=key-secret"},
		{"PKCS12", "SSL", secureTLS("trust.p12", "client.p12")},
		{"one store", "SSL", secureTLS("client.p12", "client.p12")},
		{"PEM", "SSL", "security.protocol=ssl\nssl.ca.location=ca.pem\nssl.certificate.location=client.pem\nssl.key.location=client.key"},
		{"PLAIN", "SASL_PLAINTEXT", securePlain("admin")},
		{"SCRAM-SHA-256", "SASL_SSL", secureSCRAM("SCRAM-SHA-256", secureJAASPassword)},
		{"SCRAM-SHA-512", "SASL_SSL", secureSCRAM("SCRAM-SHA-512", secureJAASPassword)},
	} {
		t.Run(tt.name, func(t *testing.T) {
			m := s.newMirror(t, s.addrs[tt.listener], tt.config)
			m.run(0)
			m.checkCopied("orders", "payments")
		})
	}
}

func (s *secureBroker) failsToConnect(t *testing.T) {
	mutualTLS := secureTLS("trust.p12", "client.p12")
	for _, tt := range []struct{ name, addr, config, want string }{
		{"wrong PLAIN password", s.addrs["SASL_PLAINTEXT"], securePlain("admin") + "sasl.password=secret", "password"},
		{"wrong SCRAM password", s.addrs["SASL_SSL"], secureSCRAM("SCRAM-SHA-512", "secret"), "password"},
		{"wrong mechanism", s.addrs["SASL_SSL"], secureSCRAM("PLAIN", secureJAASPassword), "sasl.mechanism"},
		{"unknown CA", s.addrs["SSL"], secureTLS("", "client.p12"), "ssl.truststore.location"},
		{"wrong host name", strings.Replace(s.addrs["SSL"], "127.0.0.1", "localhost", 1), mutualTLS, "not for localhost"},
		{"no client certificate", s.addrs["SSL"], secureTLS("trust.p12", ""), "ssl.keystore.location"},
		{"PLAINTEXT to SSL", s.addrs["SSL"], "", "security.protocol"},
		{"SSL to PLAINTEXT", s.addrs["PLAINTEXT"], mutualTLS, "security.protocol"},
		{"PLAINTEXT to SASL_PLAINTEXT", s.addrs["SASL_PLAINTEXT"], "", "SASL_PLAINTEXT"},
		{"SASL_PLAINTEXT to SASL_SSL", s.addrs["SASL_SSL"], securePlain("admin"), "security.protocol"},
		{"SASL_SSL to SASL_PLAINTEXT", s.addrs["SASL_PLAINTEXT"], secureSCRAM("PLAIN", secureJAASPassword), "SASL_PLAINTEXT"},
		{"SSL to SASL_SSL", s.addrs["SASL_SSL"], mutualTLS, "SASL_SSL"},
		{"SASL_PLAINTEXT to PLAINTEXT", s.addrs["PLAINTEXT"], securePlain("admin"), "doesn't use SASL"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			m := s.newMirror(t, tt.addr, tt.config)
			out := m.run(1)
			secureCheckLine(t, out, tt.addr, tt.want)
			if n := strings.Count(out, "\n"); n != 1 {
				t.Errorf("got %d lines, want 1", n)
			}
			if _, err := os.Stat(m.dir); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("the directory was created: %v", err)
			}
		})
	}
}

func (s *secureBroker) withoutRead(t *testing.T) {
	const user = "no-read"
	m := s.newUserMirror(t, user)
	s.grant(t, secureACL(user, kadm.OpDescribe, "payments"), secureACL(user, kadm.OpDescribeConfigs, "payments"))
	secureCheckLine(t, m.run(1), "User:"+user, "Read ", "payments")
	m.checkCopied("orders")
}

// withoutDescribe expects the advice to allow Read, which includes Describe.
func (s *secureBroker) withoutDescribe(t *testing.T) {
	const user = "no-describe"
	m := s.newUserMirror(t, user)
	secureCheckLine(t, m.run(1, "--topic", "orders", "--topic", "payments"), "User:"+user, "Read ", "payments")
	m.checkCopied("orders")
}

// losesTopic checks that a topic is not taken for deleted when the broker stops listing it.
func (s *secureBroker) losesTopic(t *testing.T) {
	const user = "loses-topic"
	m := s.newUserMirror(t, user)
	acl := secureACL(user, kadm.OpAll, "payments")
	s.grant(t, acl)
	m.run(0)
	s.revoke(t, acl)
	produceNumbers(t, s.In(t), "orders", "0", 100, 200)
	secureCheckLine(t, m.run(1), "User:"+user, "Read ", "payments")
	m.checkCopied("orders", "payments")
}

func (s *secureBroker) losesConfig(t *testing.T) {
	const user = "loses-config"
	m := s.newUserMirror(t, user)
	acl := secureACL(user, kadm.OpDescribeConfigs, "payments")
	s.grant(t, acl, secureACL(user, kadm.OpRead, "payments"))
	m.run(0)
	s.revoke(t, acl)
	produceNumbers(t, s.In(t), "payments", "0", 100, 200)
	for _, m := range []*secureMirror{m, s.newUserMirror(t, user)} {
		secureCheckLine(t, m.run(1), "User:"+user, "DescribeConfigs ", "payments", "--allow-missing-settings")
		m.checkCopied("orders", "payments")
		secureCheckLine(t, m.run(0, "--allow-missing-settings"), "User:"+user, "DescribeConfigs ", "payments")
		if out := m.run(0, "--allow-missing-settings", "--quiet"); out != "" { // although the cluster has SCRAM users
			t.Errorf("a quiet run has printed %s", out)
		}
	}
	if saved := string(readFile(t, filepath.Join(m.dir, "cluster.json"))); strings.Count(saved, `"retention.ms"`) != 2 {
		t.Errorf("cluster.json doesn't have the configuration of both topics:\n%s", saved)
	}
}

func (s *secureBroker) losesCluster(t *testing.T) {
	const user = "loses-cluster"
	m := s.newUserMirror(t, user)
	checkSaved := func() {
		t.Helper()
		saved := string(readFile(t, filepath.Join(m.dir, "cluster.json")))
		for _, want := range []string{"User:" + user, "producer_byte_rate", "123456789", "metadata.version", "scrammer"} {
			if !strings.Contains(saved, want) {
				t.Errorf("cluster.json doesn't contain %q:\n%s", want, saved)
			}
		}
	}
	if out := m.run(0); strings.Contains(out, "User:") {
		t.Error("got a warning although the user has all necessary rights")
	}
	checkSaved()
	s.revoke(t, secureACL(user, kadm.OpDescribe, ""))
	s.revoke(t, secureACL(user, kadm.OpDescribeConfigs, ""))
	out := m.run(0)
	for field, operation := range map[string]string{"acls": "Describe", "scramUsers": "Describe", "quotas": "DescribeConfigs"} {
		secureCheckLine(t, out, " "+field+" ", "User:"+user, operation+" --cluster")
	}
	checkSaved()
}

func (s *secureBroker) withoutGroupConfig(t *testing.T) {
	const user = "no-group"
	m := s.newUserMirror(t, user)
	c := newKafkaClient(t, s.Addr())
	c.configureGroup("night shift", "share.auto.offset.reset", new("earliest"))
	defer c.configureGroup("night shift", "share.auto.offset.reset", nil)
	secureCheckLine(t, m.run(0), "groupConfigs", "User:"+user, "DescribeConfigs --group 'night shift'")
}

// secureMirror is a mirror's directory and the arguments for updating it.
type secureMirror struct {
	t                     *testing.T
	broker                *secureBroker
	addr, configFile, dir string
}

func (s *secureBroker) newMirror(t *testing.T, addr, config string) *secureMirror {
	dir := t.TempDir()
	m := &secureMirror{t, s, addr, filepath.Join(dir, "client.properties"), filepath.Join(dir, "mirror")}
	fixture.WriteFile(t, m.configFile, []byte(config))
	return m
}

// newUserMirror gives a user the rights that a mirror needs, except those for payments.
func (s *secureBroker) newUserMirror(t *testing.T, user string) *secureMirror {
	s.grant(t, secureACL(user, kadm.OpDescribe, ""), secureACL(user, kadm.OpDescribeConfigs, ""))
	for _, topic := range []string{"orders", "__consumer_offsets"} {
		s.grant(t, secureACL(user, kadm.OpRead, topic), secureACL(user, kadm.OpDescribeConfigs, topic))
	}
	return s.newMirror(t, s.addrs["SASL_PLAINTEXT"], securePlain(user))
}

// run runs klogfs mirror --once, checks its exit code, and returns its output.
func (m *secureMirror) run(wantCode int, flags ...string) string {
	m.t.Helper()
	name, err := buildKlogfs()
	if err != nil {
		m.t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(m.t.Context(), secureTimeout)
	defer cancel()
	args := append([]string{"mirror", "--once", "--command-config", m.configFile}, flags...)
	cmd := exec.CommandContext(ctx, name, append(args, "kafka://"+m.addr, m.dir)...)
	cmd.Dir = m.broker.stores
	out, err := cmd.CombinedOutput()
	m.t.Logf("output of klogfs mirror:\n%s", out)
	if code := cmd.ProcessState.ExitCode(); code != wantCode {
		m.t.Errorf("got exit code %d (%v), want %d", code, err, wantCode)
	}
	if strings.Contains(string(out), "secret") {
		m.t.Error("the output contains a password")
	}
	return string(out)
}

// checkCopied checks that the mirror has the same bytes as the broker.
func (m *secureMirror) checkCopied(topics ...string) {
	m.t.Helper()
	for _, topic := range topics {
		name := topic + "-0/00000000000000000000.log"
		checkEqual(m.t, name, readFile(m.t, filepath.Join(m.dir, name)), readFile(m.t, filepath.Join(m.broker.LogDir(), name)))
	}
}

// secureCheckLine checks that one line of the output contains all the parts.
func secureCheckLine(t *testing.T, out string, parts ...string) {
	t.Helper()
	for line := range strings.Lines(out) {
		if !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(line, part) }) {
			return
		}
	}
	t.Errorf("no line contains all of %q", parts)
}
