package keystore

import (
	"cmp"
	"crypto/hmac"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
)

// This file reads PKCS12 (RFC 7292) itself, because go-pkcs12 takes only two layouts: one key with its chain, or
// certificates with Java's mark. keytool and openssl also write several keys, and certificates without that mark.

// The identifiers of the parts of a store.
const (
	oidData, oidEncryptedData = "1.2.840.113549.1.7.1", "1.2.840.113549.1.7.6"
	oidKeyBag                 = "1.2.840.113549.1.12.10.1.1"
	oidEncryptedKeyBag        = "1.2.840.113549.1.12.10.1.2"
	oidCertificateBag         = "1.2.840.113549.1.12.10.1.3"
	oidPBMAC1                 = "1.2.840.113549.1.5.14"
)

// part is a ContentInfo, a SafeBag or a CertBag. All begin with a type and a value.
type part struct {
	Type  asn1.ObjectIdentifier
	Value asn1.RawValue `asn1:"explicit,tag:0"`
}

// decode decodes the value.
func (p *part) decode(into any) error {
	_, err := asn1.Unmarshal(p.Value.Bytes, into)
	return err
}

type pfx struct {
	Version int
	Content part
	MAC     checksum `asn1:"optional"`
}

type checksum struct {
	Digest struct {
		Algorithm pkix.AlgorithmIdentifier
		Sum       []byte
	}
	Salt       []byte
	Iterations int `asn1:"optional,default:1"`
}

type encryptedData struct {
	Version int
	Content struct {
		Type      asn1.ObjectIdentifier
		Algorithm pkix.AlgorithmIdentifier
		Data      []byte `asn1:"tag:0"`
	}
}

func isPKCS12(data []byte) bool {
	var store struct{ Version int }
	_, err := asn1.Unmarshal(data, &store)
	return err == nil && store.Version == 3
}

func (s *Store) readPKCS12(data []byte, password string) error {
	var store pfx
	var content []byte
	var safes []part
	_, err := asn1.Unmarshal(data, &store)
	if err == nil {
		err = store.Content.decode(&content)
	}
	if err == nil && password != "" && store.MAC.Digest.Sum != nil {
		err = store.MAC.verify(content, password)
	}
	if err == nil {
		_, err = asn1.Unmarshal(content, &safes)
	}
	for i := 0; err == nil && i < len(safes); i++ {
		err = s.readSafe(&safes[i], password)
	}
	if errors.As(err, new(asn1.StructuralError)) || errors.As(err, new(asn1.SyntaxError)) {
		return errors.New("is a damaged PKCS12 store") // the error would print Go's types
	}
	return err
}

// readSafe reads a list of bags, which may be encrypted.
func (s *Store) readSafe(safe *part, password string) (err error) {
	var content []byte
	switch safe.Type.String() {
	case oidData:
		err = safe.decode(&content)
	case oidEncryptedData:
		var encrypted encryptedData
		if err = safe.decode(&encrypted); err == nil {
			content, err = decrypt(encrypted.Content.Algorithm, encrypted.Content.Data, password)
		}
	default:
		err = unsupported(safe.Type)
	}
	var bags []part
	if err == nil {
		_, err = asn1.Unmarshal(content, &bags)
	}
	for i := 0; err == nil && i < len(bags); i++ {
		err = s.readBag(&bags[i])
	}
	return err
}

// readBag ignores bags with secret keys and revocation lists.
func (s *Store) readBag(bag *part) error {
	switch bag.Type.String() {
	case oidKeyBag:
		s.addKey(bag.Value.Bytes)
	case oidEncryptedKeyBag:
		s.addEncryptedKey(bag.Value.Bytes)
	case oidCertificateBag:
		var certificate part
		var der []byte
		if err := bag.decode(&certificate); err != nil {
			return err
		}
		if err := certificate.decode(&der); err != nil {
			return err
		}
		s.addCertificate(der, true)
	}
	return nil
}

// verify returns ErrPassword unless the checksum fits.
func (c *checksum) verify(content []byte, password string) (err error) {
	var key []byte
	digest := c.Digest.Algorithm.Algorithm
	if digest.String() == oidPBMAC1 { // RFC 9579
		var scheme struct{ Derivation, MAC pkix.AlgorithmIdentifier }
		if _, err = asn1.Unmarshal(c.Digest.Algorithm.Parameters.FullBytes, &scheme); err == nil {
			key, err = deriveKey(scheme.Derivation, password, 0)
		}
		digest = scheme.MAC.Algorithm
	}
	newHash := hashes[digest.String()]
	if err != nil || newHash == nil {
		return cmp.Or(err, unsupported(digest))
	}
	if key == nil {
		if key, err = derivePKCS12(newHash, forMAC, password, saltedRounds{c.Salt, c.Iterations}, newHash().Size()); err != nil {
			return err
		}
	}
	mac := hmac.New(newHash, key)
	if mac.Write(content); !hmac.Equal(mac.Sum(nil), c.Digest.Sum) {
		return ErrPassword
	}
	return nil
}

func unsupported(id asn1.ObjectIdentifier) error {
	return fmt.Errorf("uses the unsupported algorithm %s: write it again with the defaults of openssl or keytool", id)
}
