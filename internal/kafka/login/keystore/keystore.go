// Package keystore reads certificates and private keys in the formats that keytool and openssl write: JKS, PKCS12, PEM
// and DER. The content tells the format, because keytool writes PKCS12 into .jks files.
package keystore

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/x509"
	"errors"

	"klogfs/internal/base/usertext"
)

// These errors are returned if a store or a key can't be opened.
var (
	// ErrPassword is returned if the password doesn't open a store.
	ErrPassword = errors.New("wrong password or damaged file")
	// ErrKeyPassword is returned if no password decrypts a private key.
	ErrKeyPassword = errors.New("wrong or missing password for the private key")

	errFormat = errors.New("not in JKS, PKCS12, PEM or DER format")
)

// Store is the content of a file.
type Store struct {
	// Certificates has all certificates. Trusted has those that count if the file is a truststore.
	Certificates, Trusted []*x509.Certificate
	// Unreadable has an error for each certificate that crypto/x509 refuses. Bundles of roots often have one.
	Unreadable []error

	// keys return a private key in DER. Only a keystore needs them, so they are decrypted later.
	keys []func(password string) ([]byte, error)
}

// Read reads a store. As in Java, a checksum is ignored if there is no password.
func Read(data []byte, password string) (*Store, error) {
	s := &Store{}
	switch {
	case bytes.HasPrefix(data, []byte{0xfe, 0xed, 0xfe, 0xed}):
		return s, s.readJKS(data, password)
	case bytes.HasPrefix(data, []byte{0xce, 0xce, 0xce, 0xce}):
		return nil, errors.New("is a JCEKS store: convert it with keytool -importkeystore -deststoretype PKCS12")
	case bytes.HasPrefix(data, []byte{0x30, 0x80}):
		return nil, errors.New("is in BER encoding: convert it with keytool -importkeystore -deststoretype PKCS12")
	case isPKCS12(data):
		return s, s.readPKCS12(data, password)
	case s.readDER(data):
		return s, nil
	}
	text, err := usertext.Decode(data)
	if err != nil {
		return nil, err
	}
	return s, s.readPEM(text)
}

func (s *Store) addCertificate(der []byte, trusted bool) {
	certificate, err := x509.ParseCertificate(der)
	if err != nil {
		s.Unreadable = append(s.Unreadable, err)
		return
	}
	if s.Certificates = append(s.Certificates, certificate); trusted {
		s.Trusted = append(s.Trusted, certificate)
	}
}

func (s *Store) addKey(der []byte) {
	s.keys = append(s.keys, func(string) ([]byte, error) { return der, nil })
}

// Keys returns the private keys that one of some passwords opens. It returns an error if there are none.
func (s *Store) Keys(passwords ...string) (keys []crypto.Signer, _ error) {
	var failed error
	for _, decrypt := range s.keys {
		for _, password := range passwords {
			der, err := decrypt(password)
			var key crypto.Signer
			if err == nil {
				key, err = parseKey(der)
			}
			if failed = cmp.Or(failed, err); err == nil {
				keys = append(keys, key)
				break
			}
		}
	}
	if len(keys) == 0 {
		return nil, cmp.Or(failed, errors.New("contains no private key"))
	}
	return keys, nil
}

// parseKey parses a private key in any of its three forms.
func parseKey(der []byte) (crypto.Signer, error) {
	if key, err := x509.ParsePKCS1PrivateKey(der); err == nil {
		return key, nil
	}
	if key, err := x509.ParseECPrivateKey(der); err == nil {
		return key, nil
	}
	key, _ := x509.ParsePKCS8PrivateKey(der) // its error is about only one of the forms
	if signer, ok := key.(crypto.Signer); ok {
		return signer, nil
	}
	return nil, errors.New("the private key is damaged, or not of the type RSA, ECDSA or Ed25519; keytool makes DSA keys unless it gets -keyalg")
}
