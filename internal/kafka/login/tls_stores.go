package login

import (
	"cmp"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/login/keystore"
)

// store reads the certificates and keys that a key provides, with the password that another one has.
func (p Properties) store(key, passwordKey string) (*keystore.Store, error) {
	data, err := p.content(key)
	var s *keystore.Store
	if err == nil {
		s, err = keystore.Read(data, p[passwordKey])
	}
	if errors.Is(err, keystore.ErrPassword) {
		err = fmt.Errorf("%w; check %s", err, passwordKey)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", key, err)
	}
	return s, nil
}

// noCertificate returns the error for a key whose store has no certificate that can be used.
func noCertificate(key string, s *keystore.Store) error {
	if len(s.Unreadable) > 0 {
		return fmt.Errorf("%s: its certificate can't be read: %w", key, s.Unreadable[0])
	}
	return fmt.Errorf("%s: contains no certificate", key)
}

func (p Properties) setRoots(t *TLS) (err error) {
	key := p.First(trustProperties...)
	if key == "" || p[key] == "probe" {
		return nil
	}
	var s *keystore.Store
	if info, statErr := os.Stat(p[key]); statErr == nil && info.IsDir() && isPath(key) {
		if s, err = readCertificateDir(p[key]); err != nil {
			return fmt.Errorf("%s: %w", key, usertext.HidePath(err))
		}
	} else if s, err = p.store(key, "ssl.truststore.password"); err != nil {
		return err
	}
	if len(s.Trusted) == 0 {
		return noCertificate(key, s)
	}
	t.roots, t.unreadable = newCertPool(s.Trusted), s.Unreadable
	return nil
}

// readCertificateDir reads the PEM files in a directory such as /etc/ssl/certs. It skips other entries.
func readCertificateDir(dir string) (*keystore.Store, error) {
	entries, err := os.ReadDir(dir)
	all := &keystore.Store{}
	for _, entry := range entries {
		data, err := usertext.ReadFile(filepath.Join(dir, entry.Name()), usertext.MaxSettings)
		if err != nil || len(keystore.Blocks(data)) == 0 {
			continue
		}
		if s, err := keystore.Read(data, ""); err == nil {
			all.Trusted, all.Unreadable = append(all.Trusted, s.Trusted...), append(all.Unreadable, s.Unreadable...)
		}
	}
	return all, err
}

func (p Properties) setRevocations(t *TLS) error {
	const key = "ssl.crl.location"
	if p[key] == "" {
		return nil
	}
	data, err := p.content(key)
	if err == nil {
		data, err = usertext.Decode(data)
	}
	for _, block := range keystore.Blocks(data) {
		if err == nil && block.Type == "X509 CRL" {
			var list *x509.RevocationList
			list, err = x509.ParseRevocationList(block.Bytes)
			t.revocations = append(t.revocations, list)
		}
	}
	if err == nil && t.revocations == nil {
		err = errors.New("contains no revocation list in PEM format")
	}
	if err != nil {
		return fmt.Errorf("%s: %w", key, err)
	}
	return nil
}

// setChains sets the client's certificates and private keys.
func (p Properties) setChains(t *TLS) error {
	keyProperty, chainProperty := p.First(keyProperties...), p.First(chainProperties...)
	if keyProperty+chainProperty == "" {
		return nil
	}
	// One PEM file may have both.
	keyProperty, chainProperty = cmp.Or(keyProperty, chainProperty), cmp.Or(chainProperty, keyProperty)
	withKeys, err := p.store(keyProperty, "ssl.keystore.password")
	if err != nil {
		return err
	}
	withChains := withKeys
	if chainProperty != keyProperty {
		if withChains, err = p.store(chainProperty, "ssl.keystore.password"); err != nil {
			return err
		}
	}
	keys, err := withKeys.Keys(p["ssl.key.password"], p["ssl.keystore.password"])
	switch {
	case errors.Is(err, keystore.ErrKeyPassword):
		return fmt.Errorf("%s: %w; check ssl.key.password", keyProperty, err)
	case err != nil && p.First(keyProperties...) == "":
		return fmt.Errorf("%s: needs a private key; set ssl.keystore.key or ssl.key.location", chainProperty)
	case err != nil:
		return fmt.Errorf("%s: %w", keyProperty, err)
	case len(withChains.Certificates) == 0 && p.First(chainProperties...) == "":
		return fmt.Errorf("%s: needs a certificate; set ssl.keystore.certificate.chain or ssl.certificate.location", keyProperty)
	}
	if t.chains = keystore.Chains(keys, withChains.Certificates); len(t.chains) > 0 {
		return nil
	}
	if len(withChains.Certificates) == 0 || len(withChains.Unreadable) > 0 {
		return noCertificate(chainProperty, withChains)
	}
	return fmt.Errorf("%s: has no certificate that matches the private key in %s", chainProperty, keyProperty)
}

// warnings returns what may make a server close the connection without a reason.
func (t *TLS) warnings() []string {
	if len(t.chains) == 0 || keystore.IsCurrent(t.chains[0].Leaf) {
		return nil
	}
	return []string{"the client's " + notCurrent(t.chains[0].Leaf)}
}

// Subject returns the subject of the client's certificate as Kafka writes it in a principal, or "". Unlike
// pkix.Name.String, it doesn't sort the attributes.
func (t *TLS) Subject() string {
	if len(t.chains) == 0 {
		return ""
	}
	var subject pkix.RDNSequence
	if _, err := asn1.Unmarshal(t.chains[0].Leaf.RawSubject, &subject); err != nil {
		return t.chains[0].Leaf.Subject.String()
	}
	return subject.String()
}
