package keystore

import (
	"bytes"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"slices"

	"klogfs/internal/base/lazy"
)

// pemBlock matches a block with the headers of OpenSSL's older encryption, which are the only text in it with a hyphen.
var pemBlock = lazy.Regexp(`-----BEGIN ([A-Z0-9 ]+)-----\s*(?:(Proc-Type: 4,ENCRYPTED)\s*(DEK-Info: \S+))?([^-]*)-----END [A-Z0-9 ]+-----`)

// Blocks returns the PEM blocks in a text. In the value of a property, line breaks are missing or written as \n.
func Blocks(text []byte) (blocks []*pem.Block) {
	text = bytes.ReplaceAll(text, []byte(`\n`), []byte("\n"))
	for _, m := range pemBlock().FindAllSubmatch(text, -1) {
		lines := [][]byte{[]byte("-----BEGIN " + string(m[1]) + "-----")}
		if len(m[2]) > 0 {
			lines = append(lines, m[2], m[3])
		}
		lines = append(lines, bytes.Join(bytes.Fields(m[4]), nil), []byte("-----END "+string(m[1])+"-----"))
		if block, _ := pem.Decode(bytes.Join(lines, []byte("\n"))); block != nil {
			blocks = append(blocks, block)
		}
	}
	return blocks
}

func (s *Store) readPEM(text []byte) error {
	blocks := Blocks(text)
	switch {
	case len(blocks) > 0:
	case bytes.Contains(text, []byte("-----BEGIN ")):
		return errors.New("has damaged or incomplete PEM text")
	default:
		return errFormat
	}
	for _, block := range blocks {
		switch block.Type {
		case "CERTIFICATE", "X509 CERTIFICATE":
			s.addCertificate(block.Bytes, true)
		case "TRUSTED CERTIFICATE":
			s.addCertificateWithUses(block.Bytes)
		case "ENCRYPTED PRIVATE KEY":
			s.addEncryptedKey(block.Bytes)
		case "PRIVATE KEY", "RSA PRIVATE KEY", "EC PRIVATE KEY", "DSA PRIVATE KEY":
			s.keys = append(s.keys, func(password string) ([]byte, error) { return decryptPEM(block, password) })
		}
	}
	return nil
}

// addCertificateWithUses adds a certificate that is followed by what OpenSSL trusts and rejects it for.
func (s *Store) addCertificateWithUses(der []byte) {
	var certificate asn1.RawValue
	var uses struct {
		Trusted  []asn1.ObjectIdentifier `asn1:"optional"`
		Rejected []asn1.ObjectIdentifier `asn1:"optional,tag:0"`
	}
	rest, err := asn1.Unmarshal(der, &certificate)
	if err == nil && len(rest) > 0 {
		_, err = asn1.Unmarshal(rest, &uses)
	}
	if err != nil {
		s.Unreadable = append(s.Unreadable, err)
		return
	}
	s.addCertificate(certificate.FullBytes, !includesServers(uses.Rejected) && (uses.Trusted == nil || includesServers(uses.Trusted)))
}

func includesServers(uses []asn1.ObjectIdentifier) bool {
	const serverAuth, anyUse = "1.3.6.1.5.5.7.3.1", "2.5.29.37.0"
	return slices.ContainsFunc(uses, func(use asn1.ObjectIdentifier) bool { return use.String() == serverAuth || use.String() == anyUse })
}

//nolint:staticcheck // this encryption is obsolete, but openssl rsa -aes256 -traditional still writes it
func decryptPEM(block *pem.Block, password string) ([]byte, error) {
	if !x509.IsEncryptedPEMBlock(block) {
		return block.Bytes, nil
	}
	der, err := x509.DecryptPEMBlock(block, []byte(password))
	if errors.Is(err, x509.IncorrectPasswordError) || err == nil && !isSequence(der) {
		return nil, ErrKeyPassword
	}
	return der, err
}

// readDER reports whether data is one certificate or key without armor.
func (s *Store) readDER(data []byte) bool {
	if !isSequence(data) {
		return false
	}
	if _, err := parseKey(data); err == nil {
		s.addKey(data)
	} else if _, err := asn1.Unmarshal(data, new(encryptedKey)); err == nil {
		s.addEncryptedKey(data)
	} else {
		s.addCertificate(data, true)
	}
	return true
}

// isSequence reports whether data is exactly one ASN.1 sequence. What a wrong password decrypts is not.
func isSequence(data []byte) bool {
	rest, err := asn1.Unmarshal(data, new([]asn1.RawValue))
	return err == nil && len(rest) == 0
}
