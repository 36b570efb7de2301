package oauth

import (
	"crypto"
	"crypto/rand"
	"errors"
	"maps"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// JWT describes a token that the client makes itself: an assertion for an issuer, or an unsecured token for a test cluster.
type JWT struct {
	// Algorithm is a name of RFC 7518. Key is nil if that is none.
	Algorithm string
	Key       crypto.Signer
	// Header and Claims lack what changes with each token.
	Header map[string]any
	Claims map[string]any
	// The token is valid from Early before now, if that isn't 0, until Life after it.
	Early, Life time.Duration
	// Unique adds the claim jti.
	Unique bool
}

// Sign returns a new token.
func (j *JWT) Sign() (string, error) {
	now, claims := time.Now(), jwt.MapClaims{}
	maps.Copy(claims, j.Claims)
	if claims["iat"], claims["exp"] = now.Unix(), now.Add(j.Life).Unix(); j.Early > 0 {
		claims["nbf"] = now.Add(-j.Early).Unix()
	}
	if j.Unique {
		claims["jti"] = rand.Text()
	}
	method, key := jwt.GetSigningMethod(j.Algorithm), any(j.Key)
	if method == nil {
		return "", errors.New("unknown algorithm: use RS256 or ES256")
	}
	if j.Key == nil {
		key = jwt.UnsafeAllowNoneSignatureType
	}
	token := jwt.NewWithClaims(method, claims)
	maps.Copy(token.Header, j.Header)
	token.Header["alg"] = method.Alg()
	return token.SignedString(key)
}
