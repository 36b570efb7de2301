package keystore

import (
	"bytes"
	"crypto/sha1"
	"slices"

	jks "github.com/pavlo-v-chernykh/keystore-go/v4"
)

// readJKS trusts what Java trusts: the trusted entries, and the first certificate of each key.
func (s *Store) readJKS(data []byte, password string) error {
	store := jks.New(jks.WithOrderedAliases(), jks.WithCaseExactAliases())
	r := bytes.NewReader(data)
	err := store.Load(r, []byte(password))
	if end := len(data) - r.Len(); err != nil && password == "" && end > sha1.Size {
		err = store.Load(bytes.NewReader(withChecksum(data[:end-sha1.Size])), nil)
	}
	if err != nil {
		return ErrPassword
	}
	for _, alias := range store.Aliases() {
		if entry, err := store.GetTrustedCertificateEntry(alias); err == nil {
			s.addCertificate(entry.Certificate.Content, true)
			continue
		}
		chain, err := store.GetPrivateKeyEntryCertificateChain(alias)
		if err != nil {
			return err
		}
		for i, certificate := range chain {
			s.addCertificate(certificate.Content, i == 0)
		}
		s.keys = append(s.keys, func(password string) ([]byte, error) {
			entry, err := store.GetPrivateKeyEntry(alias, []byte(password))
			if err != nil {
				return nil, ErrKeyPassword
			}
			return entry.PrivateKey, nil
		})
	}
	return nil
}

// withChecksum returns the content of a JKS store with the checksum for an empty password. The library can't ignore a checksum.
func withChecksum(content []byte) []byte {
	const salt = "Mighty Aphrodite" // a constant of the format
	sum := sha1.Sum(slices.Concat([]byte(salt), content))
	return slices.Concat(content, sum[:])
}
