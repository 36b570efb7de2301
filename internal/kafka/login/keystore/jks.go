package keystore

import (
	"bytes"

	jks "github.com/pavlo-v-chernykh/keystore-go/v4"
)

// readJKS trusts what Java trusts: the trusted entries, and the first certificate of each key.
func (s *Store) readJKS(data []byte, password string) error {
	store := jks.New(jks.WithOrderedAliases(), jks.WithCaseExactAliases())
	if err := store.Load(bytes.NewReader(data), []byte(password)); err != nil && (password != "" || len(store.Aliases()) == 0) {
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
