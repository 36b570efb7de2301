package keystore

import (
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"software.sslmate.com/src/go-pkcs12"

	"klogfs/internal/test/fixture"
)

const password = "sécret"

// writeCertificates writes root.pem, mid.pem and leaf.pem with their keys. The root has a negative serial number.
const writeCertificates = `
new="openssl req -x509 -nodes -days 2 -newkey ec -pkeyopt ec_paramgen_curve:P-256"
$new -keyout root.key -out root.pem -subj /CN=root -set_serial -5
$new -keyout mid.key -out mid.pem -subj /CN=mid -CA root.pem -CAkey root.key
$new -keyout leaf.key -out leaf.pem -subj /CN=leaf -CA mid.pem -CAkey mid.key -addext basicConstraints=CA:false
$new -keyout other.key -out other.pem -subj /CN=other
cat root.pem other.pem mid.pem >cas.pem
`

// shell runs a script in a directory, and returns the content of the file out.
func shell(t *testing.T, dir, script string) []byte {
	t.Helper()
	cmd := exec.Command("sh", "-ec", "rm -f out\n"+script)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "P="+password)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	data, err := os.ReadFile(filepath.Join(dir, "out"))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// checkChain checks that a store has the leaf with its key and its issuers, in this order.
func checkChain(t *testing.T, data []byte, password string) {
	t.Helper()
	s, err := Read(data, password)
	if err != nil {
		t.Fatal(err)
	}
	keys, err := s.Keys("wrong", password)
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, der := range Chains(keys, s.Certificates)[0].Certificate {
		one, err := Read(der, "")
		if err != nil {
			t.Fatal(err)
		}
		names = append(names, one.Certificates[0].Subject.CommonName)
	}
	if want := []string{"leaf", "mid", "root"}; !slices.Equal(names, want) {
		t.Errorf("got the chain %q, want %q", names, want)
	}
}

func TestOpenSSL(t *testing.T) {
	fixture.Require(t, "openssl")
	dir := t.TempDir()
	shell(t, dir, writeCertificates+"touch out")
	const (
		export = "openssl pkcs12 -export -out out -passout env:P -in leaf.pem -inkey leaf.key -certfile cas.pem "
		bundle = " -in leaf.key -passout env:P | cat cas.pem - leaf.pem >out"
	)
	for _, script := range []string{
		export, export + "-legacy", export + "-legacy -descert", export + "-nomac -certpbe AES-128-CBC", export + "-macalg sha512 -keypbe DES-EDE3-CBC",
		"openssl pkcs8 -topk8" + bundle, "openssl pkcs8 -topk8 -v1 PBE-SHA1-3DES" + bundle, "openssl pkcs8 -topk8 -v2 aes-192-cbc -v2prf hmacWithSHA1" + bundle,
		"openssl pkcs8 -topk8 -v1 PBE-MD5-DES -provider legacy -provider default" + bundle, "openssl ec -aes256" + bundle,
		"openssl pkcs8 -topk8 -scrypt" + bundle, "openssl ec -des3" + bundle + "; sed -i 's/$/\r/' out", "openssl ec -aes128" + bundle + "; tr '\n' ' ' <out >line; mv line out",
	} {
		t.Run(script, func(t *testing.T) {
			data := shell(t, dir, script)
			checkChain(t, data, password)
			s, err := Read(data, "wrong")
			if err == nil {
				_, err = s.Keys("wrong")
			}
			if !errors.Is(err, ErrPassword) && !errors.Is(err, ErrKeyPassword) {
				t.Errorf("got %v for a wrong password", err)
			}
		})
	}
	checkChain(t, shell(t, dir, export+"-passout pass:"), "")
	checkChain(t, shell(t, dir, export+"-keypbe NONE -certpbe NONE"), "")
	for script, want := range map[string]int{
		"openssl pkcs12 -export -nokeys -in cas.pem -out out -passout env:P":         3,
		"openssl pkcs12 -export -nokeys -in cas.pem -out out -passout env:P -legacy": 3,
		"openssl x509 -in root.pem -addtrust serverAuth -text -out out":              1,
		"openssl x509 -in root.pem -addreject serverAuth -out out":                   0,
		"openssl x509 -in root.pem -addtrust emailProtection -out out":               0,
	} {
		if s, err := Read(shell(t, dir, script), password); err != nil || len(s.Trusted) != want {
			t.Errorf("%s: got %+v, %v, want %d trusted certificates", script, s, err, want)
		}
	}
}

// TestKeytool has stores with a trusted certificate and the key of a CA before the client's key.
func TestKeytool(t *testing.T) {
	fixture.Long(t)
	fixture.Require(t, "openssl", "keytool")
	for _, flags := range []string{"-storetype PKCS12", "-storetype PKCS12 -J-Dkeystore.pkcs12.legacy", "-storetype JKS"} {
		t.Run(flags, func(t *testing.T) {
			t.Parallel()
			tool := fmt.Sprintf("keytool -J-XX:TieredStopAtLevel=1 -noprompt -keystore out -storepass secret %s ", flags)
			checkChain(t, shell(t, t.TempDir(), writeCertificates+strings.Join([]string{
				tool + "-importcert -alias a -file other.pem",
				tool + "-genkeypair -alias b -keyalg EC -dname CN=b -ext bc:c -keypass secret",
				"openssl pkcs12 -export -name c -out leaf.p12 -passout pass:secret -in leaf.pem -inkey leaf.key -certfile cas.pem",
				tool + "-importkeystore -srckeystore leaf.p12 -srcstorepass secret",
			}, "\n")), "secret")
		})
	}
}

// FuzzRead checks that no file makes the readers panic.
func FuzzRead(f *testing.F) {
	key, err := x509.ParsePKCS8PrivateKey(append([]byte("\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20"), make([]byte, 32)...))
	if err != nil {
		f.Fatal(err)
	}
	for _, encoder := range []*pkcs12.Encoder{pkcs12.Modern2023.WithIterations(1), pkcs12.Modern2026.WithIterations(1), pkcs12.LegacyRC2.WithIterations(1)} {
		data, err := encoder.Encode(key, &x509.Certificate{Raw: []byte{0x30, 0}}, nil, "a")
		if err != nil {
			f.Fatal(err)
		}
		if s, err := Read(data, "a"); err != nil || len(s.keys) != 1 || len(s.Unreadable) != 1 {
			f.Fatalf("got %+v, %v", s, err)
		}
		f.Add(data, "a")
		f.Add(data, "")
	}
	f.Add([]byte("-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\nDEK-Info: DES-CBC,0000000000000000\n\nAAAAAAAAAAA=\n-----END RSA PRIVATE KEY-----"), "a")
	f.Fuzz(func(t *testing.T, data []byte, password string) {
		s, err := Read(data, password)
		if err != nil {
			return
		}
		if keys, err := s.Keys(password); (err == nil) != (len(keys) > 0) {
			t.Errorf("got %d keys and %v", len(keys), err)
		}
	})
}
