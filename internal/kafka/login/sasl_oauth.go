package login

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	bearer "github.com/twmb/franz-go/pkg/sasl/oauth"

	"klogfs/internal/base/lazy"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/login/oauth"
)

// Tokens is the mechanism OAUTHBEARER, and the source of a registry's tokens.
type Tokens struct {
	*oauth.Cache
	// Extensions are those of the properties.
	Extensions map[string]string
}

// Name implements sasl.Mechanism.
func (*Tokens) Name() string { return "OAUTHBEARER" }

// User implements mechanism.
func (t *Tokens) User() string { return t.Last().Subject() }

// Rejected implements mechanism.
func (t *Tokens) Rejected() string {
	t.Reject()
	return t.Last().Describe()
}

// Authenticate implements sasl.Mechanism.
func (t *Tokens) Authenticate(ctx context.Context, address string) (sasl.Session, []byte, error) {
	token, err := t.Get(ctx)
	if err != nil {
		return nil, nil, err
	}
	extensions := maps.Clone(t.Extensions)
	maps.Copy(extensions, token.Extensions)
	return bearer.Auth{Token: token.Value, Extensions: extensions}.AsMechanism().Authenticate(ctx, address)
}

// The prefixes of the dialects: Kafka and librdkafka share one, Strimzi has options of JAAS, and so has Kafka before 4.1.
// The keys of Confluent's registry clients count only in the properties of a registry.
const (
	oauthKey, strimzi = "sasl.oauthbearer.", jaas + "oauth."
	registryKey       = "registry's bearer.auth."
)

// Tokens returns the tokens that the properties describe, in any dialect.
func (p Properties) Tokens(opts Options) (*Tokens, error) {
	p = p.withStrimziVariables()
	extensions, err := p.extensions()
	if err != nil {
		return nil, err
	}
	source, err := p.tokenSource(opts)
	return &Tokens{oauth.NewCache(source, cmp.Or(opts.Log, slog.New(slog.DiscardHandler))), extensions}, err
}

// withStrimziVariables adds variables such as OAUTH_CLIENT_SECRET. Strimzi prefers them to its options.
func (p Properties) withStrimziVariables() Properties {
	if !p.hasHandler("JaasClientOauthLoginCallbackHandler") {
		return p
	}
	p = maps.Clone(p)
	for _, variable := range os.Environ() {
		if name, value, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "OAUTH_") {
			p[jaas+strings.ReplaceAll(strings.ToLower(name), "_", ".")] = value
		}
	}
	return p
}

func (p Properties) extensions() (map[string]string, error) {
	extensions, from := map[string]string{}, jaasKey
	for key, value := range p {
		for _, prefix := range []string{jaas + "extension_", jaas + "unsecuredLoginExtension_", strimzi + "sasl.extension."} {
			if name, ok := strings.CutPrefix(key, prefix); ok {
				extensions[name] = value
			}
		}
	}
	for _, pair := range usertext.SplitList(p[oauthKey+"extensions"]) {
		name, value, _ := strings.Cut(pair, "=")
		extensions[name], from = value, oauthKey+"extensions"
	}
	for pair := range strings.FieldsSeq(p[oauthKey+"config"]) {
		if name, value, _ := strings.Cut(pair, "="); strings.HasPrefix(name, "extension_") {
			extensions[strings.TrimPrefix(name, "extension_")] = value
		}
	}
	if err := oauth.CheckExtensions(extensions); err != nil {
		return nil, fmt.Errorf("%s: %w", from, err)
	}
	return extensions, nil
}

const useCommand = "set " + commandKey + " to a program that prints a token"

func (p Properties) tokenSource(opts Options) (oauth.Source, error) {
	endpoint := p.First(endpointKeys...)
	if p[commandKey] != "" { // the same file can have a class for Kafka's tools
		return p.tokenCommand()
	}
	err := p.checkHandlers(useCommand, "OAuthBearerLoginCallbackHandler", "JaasClientOauthLoginCallbackHandler",
		"OAuthBearerUnsecuredLoginCallbackHandler", "OAuthBearerSaslClientCallbackHandler", "OAuthBearerRefreshingLogin")
	if err != nil {
		return nil, err
	}
	if key := oauthKey + "metadata.authentication.type"; p[key] != "" && !strings.EqualFold(p[key], "none") {
		return nil, fmt.Errorf("%s: klogfs asks no metadata service; %s, such as az account get-access-token", key, useCommand)
	}
	if key := p.First(strimzi+"access.token.location", strimzi+"access.token"); key != "" {
		return tokenIn(key, func() ([]byte, error) { return p.content(key) }), nil
	}
	if u, err := url.Parse(p[endpoint]); err == nil && u.Scheme == "file" {
		path := absolute(p[dirKey], cmp.Or(u.Opaque, u.Path))
		return tokenIn(endpoint, func() ([]byte, error) { return usertext.ReadBytes(path, usertext.MaxSettings) }), nil
	}
	if endpoint != "" {
		return p.tokenIssuer(endpoint, opts)
	}
	if p.isTrue("enable.sasl.oauthbearer.unsecure.jwt") || p.hasPrefix(jaas+"unsecuredLogin") {
		return p.unsecuredTokens()
	}
	return nil, fmt.Errorf("%stoken.endpoint.url: not set; set it to the issuer or to a file: URL, or %s", oauthKey, useCommand)
}

func (p Properties) hasPrefix(prefix string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(p)), func(key string) bool { return strings.HasPrefix(key, prefix) })
}

// tokenIn returns the token that a key has, or that is in its file.
func tokenIn(key string, read func() ([]byte, error)) oauth.Source {
	return func(context.Context) (token oauth.Token, _ error) {
		text, err := read()
		if err == nil {
			token, err = oauth.Parse(text)
		}
		if err != nil {
			return token, fmt.Errorf("%s: %w", key, usertext.HidePath(err))
		}
		token.Cheap = true
		return token, nil
	}
}

// commandWord matches a word with its quotes.
var commandWord = lazy.Regexp(`^(?:"[^"]*"|'[^']*'|[^\s"'])+(?:\s+|$)`)

var quoted = lazy.Regexp(`"([^"]*)"|'([^']*)'`)

// tokenCommand splits the command at spaces outside of quotes. Nothing else has a meaning.
func (p Properties) tokenCommand() (oauth.Source, error) {
	var c oauth.Command
	for rest := strings.TrimSpace(p[commandKey]); rest != ""; {
		word := commandWord().FindString(rest)
		if word == "" {
			return nil, errors.New(commandKey + ": a quote is not closed")
		}
		if word, rest = strings.TrimSpace(word), rest[len(word):]; slices.Contains([]string{"|", "||", "&&", ";", "<", ">"}, word) {
			return nil, fmt.Errorf("%s: runs without a shell, so it can't have %s; put it into a script", commandKey, word)
		}
		c.Args = append(c.Args, quoted().ReplaceAllString(word, "$1$2"))
	}
	if len(c.Args) == 0 || strings.Contains(c.Args[0], "=") {
		return nil, errors.New(commandKey + ": must begin with a program; to set variables, begin with env")
	}
	if strings.Contains(c.Args[0], "/") {
		c.Args[0] = absolute(p[dirKey], c.Args[0])
	}
	var err error
	c.Dir = p[dirKey]
	c.Timeout, err = p.duration(commandTimeoutKey, time.Millisecond, timelimit.Of(10*time.Second))
	return c.Token, err
}

// unsecuredTokens returns tokens without a signature. Kafka and librdkafka make them for development.
func (p Properties) unsecuredTokens() (oauth.Source, error) {
	options := Properties{}
	for pair := range strings.FieldsSeq(p[oauthKey+"config"]) {
		name, value, _ := strings.Cut(pair, "=")
		options[name] = value
	}
	made := &oauth.JWT{Algorithm: "none", Claims: map[string]any{}}
	if principal := options["principal"]; principal != "" {
		made.Claims[cmp.Or(options["principalClaimName"], "sub")] = principal
	}
	if scope := options["scope"]; scope != "" {
		made.Claims[cmp.Or(options["scopeClaimName"], "scope")] = strings.Split(scope, ",")
	}
	for key, value := range p {
		switch kind, name, _ := strings.Cut(strings.TrimPrefix(key, jaas+"unsecuredLogin"), "Claim_"); {
		case kind == "String":
			made.Claims[name] = value
		case kind == "Number":
			made.Claims[name] = json.Number(value)
		case kind == "List" && value != "": // it begins with its separator
			made.Claims[name] = strings.Split(value[1:], value[:1])
		}
	}
	var err error
	options["lifeSeconds"] = cmp.Or(options["lifeSeconds"], p[jaas+"unsecuredLoginLifetimeSeconds"])
	made.Life, err = options.duration("lifeSeconds", time.Second, time.Hour)
	return func(context.Context) (oauth.Token, error) {
		value, err := made.Sign()
		if err != nil {
			return oauth.Token{}, fmt.Errorf("can't make an unsecured token: %w", err)
		}
		return oauth.NewToken(value)
	}, err
}
