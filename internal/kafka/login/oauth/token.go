// Package oauth gets the tokens for SASL/OAUTHBEARER and for schema registries: from an issuer, a file or a command.
// Its errors never contain a token or another secret.
package oauth

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"klogfs/internal/base/lazy"
	"klogfs/internal/base/usertext"
)

// maxAnswer is the most bytes of an issuer's answer, a command's output and a token's file.
const maxAnswer = 1 << 20

// Token is a bearer token.
type Token struct {
	Value string
	// Extensions are sent to a broker with the token.
	Extensions map[string]string
	// Expiry is zero if it is unknown.
	Expiry time.Time
	// Cheap is set if it costs nearly nothing to look for a new token, as in a file.
	Cheap bool

	// claims is empty unless the token is a JWT. They aren't verified, and only serve messages.
	claims jwt.MapClaims
}

// NewToken returns the token with a value.
func NewToken(value string) (Token, error) {
	t := Token{Value: strings.TrimPrefix(strings.TrimSpace(value), "Bearer "), claims: jwt.MapClaims{}}
	switch {
	case t.Value == "":
		return Token{}, errors.New("the token is empty")
	case strings.ContainsFunc(t.Value, func(c rune) bool { return c <= ' ' || c > '~' }):
		return Token{}, errors.New("the token must be one word of printable ASCII characters")
	}
	_, _, _ = jwt.NewParser().ParseUnverified(t.Value, t.claims) // other tokens have no claims
	if expiry, err := t.claims.GetExpirationTime(); err == nil && expiry != nil {
		t.Expiry = expiry.Time
	}
	return t, nil
}

// Subject returns the claim that is the principal in most clusters, or "".
func (t Token) Subject() string {
	subject, _ := t.claims["sub"].(string)
	return subject
}

// Describe returns what a broker may have disliked. Kafka itself only answers invalid_token.
func (t Token) Describe() string {
	if len(t.claims) == 0 {
		return "check the token, which is no JWT"
	}
	if !t.Expiry.IsZero() && time.Now().After(t.Expiry) {
		return fmt.Sprintf("the token expired at %s: renew it, or check the clock", t.Expiry.UTC().Format(time.RFC3339))
	}
	issuer, _ := t.claims.GetIssuer()
	audience, _ := t.claims.GetAudience()
	return fmt.Sprintf("the token has the issuer %.200q, the audience %.200q and the subject %.200q: compare them with what the server expects",
		issuer, strings.Join(audience, ","), t.Subject())
}

// secretLike matches words that may be tokens or keys: long ones with letters and digits. It also matches the IDs of
// requests, which would change the message of a lasting problem.
var secretLike = lazy.Regexp(`[\w+/=.~-]{20,}`)

// Redact returns the first line of another program's message, without known secrets and without words that look like one.
func Redact(message string, secrets ...string) string {
	for _, secret := range secrets {
		if secret != "" {
			message = strings.ReplaceAll(message, secret, "***")
		}
	}
	message = secretLike().ReplaceAllStringFunc(message, func(word string) string {
		if strings.ContainsAny(word, "0123456789") || strings.HasPrefix(word, "eyJ") {
			return "***"
		}
		return word
	})
	message, _, _ = strings.Cut(strings.TrimSpace(message), "\n")
	return usertext.Clip(usertext.Escape(strings.TrimSpace(message)), 300)
}

// The syntax of RFC 7628.
var extensionName, extensionValue = lazy.Regexp(`^[A-Za-z]+$`), lazy.Regexp(`^[\x21-\x7E \t\r\n]+$`)

// CheckExtensions returns an error if a broker would not understand some SASL extensions.
func CheckExtensions(extensions map[string]string) error {
	for name, value := range extensions {
		if !extensionName().MatchString(name) || name == "auth" || !extensionValue().MatchString(value) {
			return errors.New("an extension must have a name of letters other than auth, and a value of printable ASCII characters")
		}
	}
	return nil
}
