package keystore

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"slices"
	"time"
)

// Chains returns each certificate that belongs to one of some keys, with its issuers. The order in a store means
// nothing. The likeliest identity of a client comes first: one that is valid, no CA, signed by another, and the newest.
func Chains(keys []crypto.Signer, certificates []*x509.Certificate) (chains []tls.Certificate) {
	for _, key := range keys {
		for _, leaf := range certificates {
			if public, ok := key.Public().(interface{ Equal(crypto.PublicKey) bool }); ok && public.Equal(leaf.PublicKey) {
				chains = append(chains, tls.Certificate{Certificate: withIssuers(leaf, certificates), PrivateKey: key, Leaf: leaf})
			}
		}
	}
	slices.SortStableFunc(chains, func(a, b tls.Certificate) int {
		return cmp.Or(slices.Compare(flaws(a.Leaf), flaws(b.Leaf)), b.Leaf.NotBefore.Compare(a.Leaf.NotBefore))
	})
	return chains
}

// flaws returns 1 for each reason not to choose a certificate, the worst first.
func flaws(c *x509.Certificate) []int {
	flaws := make([]int, 3)
	for i, has := range []bool{!IsCurrent(c), c.IsCA, isSelfIssued(c)} {
		if has {
			flaws[i] = 1
		}
	}
	return flaws
}

// IsCurrent reports whether a certificate is valid at this time.
func IsCurrent(c *x509.Certificate) bool {
	now := time.Now()
	return !now.Before(c.NotBefore) && !now.After(c.NotAfter)
}

func isSelfIssued(c *x509.Certificate) bool { return bytes.Equal(c.RawIssuer, c.RawSubject) }

// withIssuers returns a certificate and those above it, in DER. Of a CA that was renewed, it takes a valid certificate.
func withIssuers(c *x509.Certificate, all []*x509.Certificate) (chain [][]byte) {
	for c != nil && !slices.ContainsFunc(chain, func(der []byte) bool { return bytes.Equal(der, c.Raw) }) {
		chain = append(chain, c.Raw)
		var issuer *x509.Certificate
		for _, other := range all {
			signed := bytes.Equal(other.RawSubject, c.RawIssuer) && (len(c.AuthorityKeyId) == 0 || len(other.SubjectKeyId) == 0 || bytes.Equal(c.AuthorityKeyId, other.SubjectKeyId))
			if signed && !isSelfIssued(c) && (issuer == nil || !IsCurrent(issuer)) {
				issuer = other
			}
		}
		c = issuer
	}
	return chain
}
