package logintest

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// start runs a server until the test ends, and waits until it listens.
func start(tb testing.TB, addr string, cmd *exec.Cmd) {
	tb.Helper()
	var out fixture.Buffer
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = &out, &out, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have exited
		_ = cmd.Wait()         // it was killed
	})
	fixture.Until(tb, func() error {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			return fmt.Errorf("%w; %s printed: %s", err, cmd.Path, out.String())
		}
		return conn.Close()
	})
}

// NewSOCKS starts microsocks, and returns its address. flags can ask for a user and a password.
func NewSOCKS(tb testing.TB, flags ...string) string {
	tb.Helper()
	fixture.Require(tb, "microsocks")
	addr := kafkatest.ReserveAddr(tb)
	host, port, _ := strings.Cut(addr, ":")
	start(tb, addr, exec.Command("microsocks", append(flags, "-i", host, "-p", port)...))
	return addr
}

// Realm is that of a KDC.
const Realm = "TEST.LOCAL"

// KDC is MIT's Kerberos server.
type KDC struct {
	// Config is the path of krb5.conf. It has the realm in a file that it includes, as the files of Fedora do.
	Config string

	tb  testing.TB
	dir string
}

// NewKDC starts a KDC without principals.
func NewKDC(tb testing.TB) *KDC {
	tb.Helper()
	fixture.Require(tb, "kdb5_util", "kadmin.local", "krb5kdc", "kinit")
	dir, addr := tb.TempDir(), kafkatest.ReserveAddr(tb)
	k := &KDC{filepath.Join(dir, "krb5.conf"), tb, dir}
	fixture.MkdirAll(tb, filepath.Join(dir, "conf.d"))
	for name, text := range map[string]string{
		"krb5.conf": "includedir DIR/conf.d\n[libdefaults]\ndefault_realm = REALM\nudp_preference_limit = 1\nrdns = false\n" +
			"dns_lookup_kdc = false\ndns_lookup_realm = false\ndns_uri_lookup = false\ndns_canonicalize_hostname = false\n",
		"conf.d/realm": "[realms]\nREALM = {\nkdc = ADDR\n}\n",
		"kdc.conf":     "[kdcdefaults]\nkdc_listen = \"\"\nkdc_tcp_listen = ADDR\n[realms]\nREALM = {\ndatabase_name = DIR/db\nkey_stash_file = DIR/stash\n}\n",
	} {
		fixture.WriteFile(tb, filepath.Join(dir, name), []byte(strings.NewReplacer("DIR", dir, "REALM", Realm, "ADDR", addr).Replace(text)))
	}
	k.Run("kdb5_util", "create", "-s", "-P", "master")
	start(tb, addr, k.command("krb5kdc", "-n"))
	return k
}

func (k *KDC) command(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	cmd.Env = append(os.Environ(), "KRB5_CONFIG="+k.Config, "KRB5_KDC_PROFILE="+filepath.Join(k.dir, "kdc.conf"))
	return cmd
}

// Run runs one of MIT's programs with this KDC.
func (k *KDC) Run(program string, args ...string) {
	k.tb.Helper()
	if out, err := k.command(program, args...).CombinedOutput(); err != nil {
		k.tb.Fatalf("%s %q: %v\n%s", program, args, err, bytes.TrimSpace(out))
	}
}

// Add adds a principal, and returns the path of its keytab.
func (k *KDC) Add(principal string) string {
	k.tb.Helper()
	k.Run("kadmin.local", "addprinc", "-randkey", "+requires_preauth", principal)
	return k.NewKey(principal)
}

// NewKey gives a principal another key, and returns the path of a new keytab. kinds are those of kadmin, or none.
func (k *KDC) NewKey(principal string, kinds ...string) string {
	k.tb.Helper()
	keytab := filepath.Join(k.tb.TempDir(), "keytab")
	args := []string{"ktadd", "-k", keytab}
	if len(kinds) > 0 {
		args = append(args, "-e", strings.Join(kinds, ","))
	}
	k.Run("kadmin.local", append(args, principal)...)
	return keytab
}
