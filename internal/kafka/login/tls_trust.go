package login

import (
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"software.sslmate.com/src/go-pkcs12"

	"klogfs/internal/base/usertext"
)

// trustedCertificates returns the certificates that the client trusts, or nil if it trusts
// those of the system.
func (p Properties) trustedCertificates() (*x509.CertPool, error) {
	key := p.First(trustProperties...)
	if key == "" || p["ssl.ca.location"] == "probe" {
		return nil, nil
	}
	certificates, err := p.readTruststore(key)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", key, err)
	}
	if len(certificates) == 0 {
		return nil, fmt.Errorf("%s: contains no certificate", key)
	}
	return newCertPool(certificates), nil
}

func (p Properties) readTruststore(key string) ([]*x509.Certificate, error) {
	if info, err := os.Stat(p["ssl.ca.location"]); err == nil && info.IsDir() {
		return readCertificateDir(p[key])
	}
	data, err := p.content(key)
	switch {
	case err != nil:
		return nil, err
	case isJKS(data):
		return decodeJKSTruststore(data, p["ssl.truststore.password"])
	case isPKCS12(data):
		return decodePKCS12Truststore(data, p["ssl.truststore.password"])
	case pemBlock.Match(data):
		return decodePEMCertificates(data)
	}
	return nil, errStoreFormat
}

// readCertificateDir reads the PEM files in a directory such as /etc/ssl/certs. It skips
// entries that it can't read or decode.
func readCertificateDir(dir string) ([]*x509.Certificate, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var all []*x509.Certificate
	for _, entry := range entries {
		data, err := usertext.ReadBytes(filepath.Join(dir, entry.Name()), usertext.MaxSettings)
		if err != nil {
			continue
		}
		if certificates, err := decodePEMCertificates(data); err == nil {
			all = append(all, certificates...)
		}
	}
	return all, nil
}

func decodePKCS12Truststore(data []byte, password string) ([]*x509.Certificate, error) {
	certificates, err := pkcs12.DecodeTrustStore(data, password)
	if err == nil {
		return certificates, nil
	}
	if errors.Is(err, pkcs12.ErrIncorrectPassword) {
		return nil, errTruststorePassword
	}
	// One file often serves as both the keystore and the truststore.
	if _, leaf, others, err := pkcs12.DecodeChain(data, password); err == nil {
		return append(others, leaf), nil
	}
	return nil, fmt.Errorf("%w; convert the store to PEM with openssl pkcs12 -nokeys", err)
}

func newCertPool(certificates []*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, certificate := range certificates {
		pool.AddCert(certificate)
	}
	return pool
}
