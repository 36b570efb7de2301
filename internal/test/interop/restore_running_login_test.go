package interop

import (
	"path/filepath"
	"slices"
	"testing"

	"klogfs/internal/test/logintest"
)

// restores restores the orders with each login, under its name.
func (b *loginBroker) restores(t *testing.T) {
	c, backup := newKafkaClient(t, b.Addr()), filepath.Join(t.TempDir(), "backup")
	runKlogfs(t, "mirror", "--once", "--topic", "orders", "kafka://"+b.Addr(), backup)
	iam, env := b.iamProxy(t)
	kerberos := "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=GSSAPI\nsasl.jaas.config=" + kerberosModule(b.kdc.Add("restorer"), "restorer")
	for topic, login := range map[string][]string{
		"by-oauth":    {b.issuer.Properties("ann"), "kafka://" + b.addrs["OAUTH"]},
		"by-kerberos": {kerberos, "kafka://" + b.addrs["KRB"]},
		"by-iam":      append([]string{iamProperties}, iam...),
		"by-tunnel": {
			b.hiddenProperties(), "--connect-to", advertisedName + "=" + b.addrs["HIDDEN"], "--proxy", "socks5h://" + logintest.NewSOCKS(t), "kafka://" + advertisedName,
		},
	} {
		runProgram(t, 0, "env", slices.Concat(env, []string{
			"KRB5_CONFIG=" + b.kdc.Config, klogfsBinary(t), "restore", backup, "--rename", "orders=" + topic, "--state-dir", t.TempDir(),
			"--command-config", privateFile(t, login[0]),
		}, login[1:])...)
		checkEqual(t, topic, c.kcat(topic, 0), []byte(bothOrders))
	}
}
