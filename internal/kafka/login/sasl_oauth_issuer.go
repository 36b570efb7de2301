package login

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/login/keystore"
	"klogfs/internal/kafka/login/oauth"
)

// The names of the settings in each dialect. The first that is set counts.
var (
	endpointKeys = []string{registryKey + "issuer.endpoint.url", strimzi + "token.endpoint.uri", oauthKey + "token.endpoint.url"}
	clientIDKeys = []string{registryKey + "client.id", oauthKey + "client.credentials.client.id", oauthKey + "client.id", jaas + "clientId", strimzi + "client.id"}
	secretKeys   = []string{
		registryKey + "client.secret", oauthKey + "client.credentials.client.secret", oauthKey + "client.secret", jaas + "clientSecret", strimzi + "client.secret",
	}
	scopeKeys = []string{registryKey + "scope", oauthKey + "scope", jaas + "scope", strimzi + "scope"}
)

const assertionKey = oauthKey + "assertion."

// tokenIssuer returns the tokens of the endpoint that a key names.
func (p Properties) tokenIssuer(key string, opts Options) (oauth.Source, error) {
	u, err := url.Parse(p[key])
	if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Hostname() == "" || u.User != nil {
		return nil, fmt.Errorf("%s: must begin with https://, http:// or file:, and have no user or password", key)
	}
	i := &oauth.Issuer{
		URL: u, ClientID: p.value(clientIDKeys...), Secret: p.value(secretKeys...), URLEncode: p.isTrue(oauthKey + "header.urlencode"),
		Form: url.Values{}, Fresh: map[string]func() (string, error){}, Rotated: cmp.Or(opts.rotated, &sync.Map{}),
	}
	for name, value := range map[string]string{"scope": p.value(scopeKeys...), "audience": p[strimzi+"audience"]} {
		if value != "" {
			i.Form.Set(name, value)
		}
	}
	if i.Timeout, err = p.duration("sasl.login.read.timeout.ms", time.Millisecond, timelimit.Of(10*time.Second)); err != nil {
		return nil, err
	}
	secure, err := p.issuerTLS()
	if err != nil {
		return nil, err
	}
	through := opts.Tunnel
	if ip := net.ParseIP(u.Hostname()); u.Hostname() == "localhost" || ip.IsLoopback() { // a provider's local token server
		through = through.WithoutProxy()
	}
	i.Transport = secure.Transport(u.Hostname(), through)
	return i.Token, p.setGrant(i)
}

// issuerTLS returns the settings for the token endpoint. As in all dialects, those for the brokers don't apply.
func (p Properties) issuerTLS() (*TLS, error) {
	own, from := Properties{}, "https."
	for key, value := range p {
		for prefix, replacement := range map[string]string{"https.ca.": "ssl.ca.", jaas + "ssl.": "ssl.", strimzi + "ssl.": "ssl."} {
			if rest, ok := strings.CutPrefix(key, prefix); ok {
				own[replacement+rest], from = value, strings.TrimSuffix(prefix, "ca.")
			}
		}
	}
	t, err := own.TLS()
	if err != nil { // name the keys as the file does
		return nil, errors.New(strings.ReplaceAll(" "+err.Error(), " ssl.", " "+from)[1:])
	}
	t.trustKey = from + strings.TrimPrefix(cmp.Or(own.First(trustProperties...), "ssl.ca.location"), "ssl.")
	return t, nil
}

// setGrant chooses the grant, and how the client proves its identity.
func (p Properties) setGrant(i *oauth.Issuer) error {
	const retrieverKey, grantKey = oauthKey + "jwt.retriever.class", oauthKey + "grant.type"
	retriever, name := p.class(retrieverKey)
	if !slices.Contains([]string{"", "DefaultJwtRetriever", "ClientCredentialsJwtRetriever", "JwtBearerJwtRetriever"}, retriever) {
		return fmt.Errorf("%s: klogfs can't run %s for this URL; %s", retrieverKey, name, useCommand)
	}
	if !slices.Contains([]string{"", "client_credentials", oauth.JWTBearerGrant}, p[grantKey]) {
		return fmt.Errorf("%s: must be client_credentials or %s", grantKey, oauth.JWTBearerGrant)
	}
	assertion, err := p.assertion()
	if err != nil {
		return err
	}
	grant, refreshKey := cmp.Or(p[strimzi+"client.credentials.grant.type"], "client_credentials"), p.First(strimzi+"refresh.token.location", strimzi+"refresh.token")
	switch {
	case retriever == "JwtBearerJwtRetriever" || p[grantKey] == oauth.JWTBearerGrant:
		if assertion == nil {
			return fmt.Errorf("%sfile: not set; set it, or %[1]sprivate.key.file", assertionKey)
		}
		grant, i.Fresh["assertion"], assertion = oauth.JWTBearerGrant, assertion, nil
	case refreshKey != "":
		grant, i.Fresh["refresh_token"] = "refresh_token", p.word(refreshKey)
	case p[strimzi+"username"] != "":
		grant, i.Form["username"], i.Form["password"] = "password", []string{p[strimzi+"username"]}, []string{p[strimzi+"password"]}
	case assertion == nil && (i.ClientID == "" || i.Secret == ""):
		return fmt.Errorf("%s: needs a client, as in %sclient.credentials.client.id and .secret, or an assertion", p.First(endpointKeys...), oauthKey)
	}
	if i.Form.Set("grant_type", grant); assertion != nil {
		i.Secret, i.Fresh["client_assertion"] = "", assertion
		i.Form.Set("client_assertion_type", cmp.Or(p[strimzi+"client.assertion.type"], oauth.ClientAssertion))
	}
	return nil
}

// word returns a function that reads the value of a key, or the text in its file.
func (p Properties) word(key string) func() (string, error) {
	return func() (string, error) {
		text, err := p.content(key)
		if err == nil {
			text, err = usertext.Clean(text)
		}
		if err != nil {
			return "", fmt.Errorf("%s: %w", key, err)
		}
		return strings.TrimSpace(string(text)), nil
	}
}

// assertion returns a function that reads or makes an assertion (RFC 7523), or nil.
func (p Properties) assertion() (func() (string, error), error) {
	if key := p.First(assertionKey+"file", strimzi+"client.assertion.location", strimzi+"client.assertion"); key != "" {
		return p.word(key), nil
	}
	key := p.First(assertionKey+"private.key.file", assertionKey+"private.key.pem")
	if key == "" {
		return nil, nil
	}
	const passphraseKey = assertionKey + "private.key.passphrase"
	store, err := p.store(key, passphraseKey)
	if err != nil {
		return nil, err
	}
	keys, err := store.Keys(p[passphraseKey])
	if errors.Is(err, keystore.ErrKeyPassword) {
		err = fmt.Errorf("%w; check %s", err, passphraseKey)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", key, err)
	}
	made := &oauth.JWT{Algorithm: strings.ToUpper(cmp.Or(p[assertionKey+"algorithm"], "RS256")), Key: keys[0], Unique: p.isTrue(assertionKey + "claim.jti.include")}
	if err := p.setClaims(made); err != nil {
		return nil, err
	}
	if _, err := made.Sign(); err != nil {
		return nil, fmt.Errorf("%salgorithm: doesn't fit the key; use RS256 for RSA and ES256 for P-256", assertionKey)
	}
	return made.Sign, nil
}

// setClaims sets the claims of an assertion. Keys take precedence over the template.
func (p Properties) setClaims(made *oauth.JWT) (err error) {
	var template struct{ Header, Payload map[string]any }
	if key := p.First(assertionKey+"template.file", assertionKey+"jwt.template.file"); key != "" {
		text, err := p.word(key)()
		if err != nil {
			return err
		}
		if json.Unmarshal([]byte(text), &template) != nil {
			return fmt.Errorf(`%s: must be JSON such as {"header": {"kid": "..."}, "payload": {"iss": "..."}}`, key)
		}
	}
	made.Header, made.Claims = template.Header, map[string]any{}
	maps.Copy(made.Claims, template.Payload)
	for _, claim := range []string{"iss", "sub", "aud"} {
		if value := p[assertionKey+"claim."+claim]; value != "" {
			made.Claims[claim] = value
		}
	}
	if made.Life, err = p.duration(assertionKey+"claim.exp.seconds", time.Second, 5*time.Minute); err == nil {
		made.Early, err = p.duration(assertionKey+"claim.nbf.seconds", time.Second, time.Minute)
	}
	return err
}
