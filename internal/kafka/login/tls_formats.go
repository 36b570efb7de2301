package login

import (
	"bytes"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
)

// These errors are returned when a keystore or a truststore can't be opened.
var (
	errStoreFormat        = errors.New("not in JKS, PKCS12 or PEM format")
	errTruststorePassword = errors.New("wrong password or damaged file; check ssl.truststore.password")
	errKeystorePassword   = errors.New("wrong password or damaged file; check ssl.keystore.password")
)

// isJKS reports whether data starts like a JKS store. Names and ssl.*.type are not reliable:
// keytool writes PKCS12 into .jks files, and Java reads either format as either type.
func isJKS(data []byte) bool { return bytes.HasPrefix(data, []byte{0xfe, 0xed, 0xfe, 0xed}) }

// isPKCS12 reports whether data is an ASN.1 sequence that starts with the version of PKCS12.
func isPKCS12(data []byte) bool {
	var store struct{ Version int }
	_, err := asn1.Unmarshal(data, &store)
	return err == nil && store.Version == 3
}

// decodeJKSTruststore returns the certificates that Java trusts: the trusted entries, and the
// first certificate of each key. As in Java, the checksum is ignored if there is no password.
func decodeJKSTruststore(data []byte, password string) ([]*x509.Certificate, error) {
	store := keystore.New()
	if err := store.Load(bytes.NewReader(data), []byte(password)); err != nil && password != "" {
		return nil, errTruststorePassword
	}
	var der []byte
	for _, alias := range store.Aliases() {
		if entry, err := store.GetTrustedCertificateEntry(alias); err == nil {
			der = append(der, entry.Certificate.Content...)
		} else if chain, err := store.GetPrivateKeyEntryCertificateChain(alias); err == nil && len(chain) > 0 {
			der = append(der, chain[0].Content...)
		}
	}
	return x509.ParseCertificates(der)
}

// decodeJKSKeystore returns the only private key of a store and its certificates, as PEM.
func decodeJKSKeystore(data []byte, password, keyPassword string) ([]byte, error) {
	store := keystore.New()
	if err := store.Load(bytes.NewReader(data), []byte(password)); err != nil {
		return nil, errKeystorePassword
	}
	aliases := slices.DeleteFunc(store.Aliases(), func(alias string) bool { return !store.IsPrivateKeyEntry(alias) })
	if len(aliases) != 1 {
		return nil, fmt.Errorf("contains %d private keys; use a store with exactly one", len(aliases))
	}
	entry, err := store.GetPrivateKeyEntry(aliases[0], []byte(keyPassword))
	if err != nil {
		return nil, errors.New("wrong password for the private key; check ssl.key.password")
	}
	text := appendPEM(nil, "PRIVATE KEY", entry.PrivateKey)
	for _, certificate := range entry.CertificateChain {
		text = appendPEM(text, "CERTIFICATE", certificate.Content)
	}
	return text, nil
}

var pemBlock = regexp.MustCompile(`-----BEGIN ([A-Z0-9 ]+)-----([^-]*)-----END [A-Z0-9 ]+-----`)

// normalizePEM restores the line breaks that package pem needs. In the value of a property,
// they are missing or written as \n.
func normalizePEM(text []byte) []byte {
	text = bytes.ReplaceAll(text, []byte(`\n`), []byte("\n"))
	return pemBlock.ReplaceAll(text, []byte("\n-----BEGIN ${1}-----\n${2}\n-----END ${1}-----\n"))
}

func decodePEMCertificates(text []byte) ([]*x509.Certificate, error) {
	var der []byte
	for block, rest := pem.Decode(normalizePEM(text)); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			der = append(der, block.Bytes...)
		}
	}
	return x509.ParseCertificates(der)
}

func appendPEM(text []byte, blockType string, der []byte) []byte {
	return append(text, pem.EncodeToMemory(&pem.Block{Type: blockType, Bytes: der})...)
}
