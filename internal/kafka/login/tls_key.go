package login

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"

	"software.sslmate.com/src/go-pkcs12"
)

// clientCertificate returns the client's certificate chain and private key.
func (p Properties) clientCertificate() (tls.Certificate, error) {
	keyProperty, chainProperty := p.First(keyProperties...), p.First(chainProperties...)
	if keyProperty == "" {
		return tls.Certificate{}, fmt.Errorf("%s: needs a private key; set ssl.keystore.key or ssl.key.location", chainProperty)
	}
	if chainProperty == "" {
		return tls.Certificate{}, fmt.Errorf("%s: needs a certificate; set ssl.keystore.certificate.chain or ssl.certificate.location", keyProperty)
	}
	key, err := p.readKeystore(keyProperty)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("%s: %w", keyProperty, err)
	}
	chain, source := key, keyProperty
	if chainProperty != keyProperty {
		source += " and " + chainProperty
		if chain, err = p.readKeystore(chainProperty); err != nil {
			return tls.Certificate{}, fmt.Errorf("%s: %w", chainProperty, err)
		}
	}
	certificate, err := tls.X509KeyPair(chain, key)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("%s: %w", source, err)
	}
	return certificate, nil
}

// readKeystore returns the private key and the certificates that a property provides, as PEM.
func (p Properties) readKeystore(property string) ([]byte, error) {
	password := p["ssl.keystore.password"]
	data, err := p.content(property)
	switch {
	case err != nil:
		return nil, err
	case isJKS(data):
		return decodeJKSKeystore(data, password, cmp.Or(p["ssl.key.password"], password))
	case isPKCS12(data):
		return decodePKCS12Keystore(data, password)
	case bytes.Contains(data, []byte("BEGIN ENCRYPTED")), bytes.Contains(data, []byte("4,ENCRYPTED")):
		return nil, errors.New("encrypted PEM keys are not supported; make a keystore with openssl pkcs12 -export, or decrypt the key with openssl pkey")
	case pemBlock.Match(data):
		return normalizePEM(data), nil
	}
	return nil, errStoreFormat
}

func decodePKCS12Keystore(data []byte, password string) ([]byte, error) {
	key, leaf, others, err := pkcs12.DecodeChain(data, password)
	if errors.Is(err, pkcs12.ErrIncorrectPassword) {
		return nil, errKeystorePassword
	}
	if err != nil {
		return nil, fmt.Errorf("%w; the store must contain one private key, with the store's password", err)
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	text := appendPEM(appendPEM(nil, "PRIVATE KEY", der), "CERTIFICATE", leaf.Raw)
	for _, certificate := range others {
		text = appendPEM(text, "CERTIFICATE", certificate.Raw)
	}
	return text, nil
}

// certificateSubject returns the subject as Kafka writes it in a principal. Unlike
// pkix.Name.String, it doesn't sort the attributes.
func certificateSubject(certificate *x509.Certificate) string {
	var subject pkix.RDNSequence
	if _, err := asn1.Unmarshal(certificate.RawSubject, &subject); err != nil {
		return certificate.Subject.String()
	}
	return subject.String()
}
