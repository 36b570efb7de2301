package login

import (
	"crypto/rsa"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/google/go-cmp/cmp"

	"klogfs/internal/kafka/login/oauth"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/logintest"
)

const (
	withOAuth   = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\n"
	withStrimzi = withOAuth + "sasl.login.callback.handler.class=io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler\nsasl.jaas.config=M required "
)

// sentToken returns the token and the extensions that a client sends.
func sentToken(t *testing.T, c Config) (token, extensions string) {
	t.Helper()
	parts := strings.Split(strings.TrimSuffix(firstMessage(t, c), "\x01\x01"), "\x01")
	return strings.TrimPrefix(parts[1], "auth=Bearer "), strings.Join(parts[2:], " ")
}

func TestOAuthDialects(t *testing.T) {
	issuer := logintest.NewIssuer(t)
	t.Chdir(t.TempDir())
	fixture.WriteFile(t, "word", []byte("\ufeffa.b.c\r\n"))
	const (
		endpoint, strimzi = withOAuth + "sasl.oauthbearer.token.endpoint.url=URL\n", withStrimzi + `oauth.token.endpoint.uri="URL" oauth.client.id=ann `
		credentials       = "grant_type=client_credentials"
	)
	asserted := "client_assertion=a.b.c&client_assertion_type=" + url.QueryEscape(oauth.ClientAssertion) + "&client_id=ann&" + credentials
	granted := "assertion=a.b.c&grant_type=" + url.QueryEscape(oauth.JWTBearerGrant)
	for name, tt := range map[string]struct{ text, password, form, extensions string }{
		"Kafka":          {issuer.Properties("ann") + "sasl.oauthbearer.scope=a b", logintest.Secret, credentials + "&scope=a+b", ""},
		"Kafka, encoded": {issuer.Properties("ann") + "sasl.oauthbearer.header.urlencode=true", url.QueryEscape(logintest.Secret), credentials, ""},
		"Confluent Cloud": {
			endpoint + "sasl.login.callback.handler.class=org.apache.kafka.common.security.oauthbearer.secured.OAuthBearerLoginCallbackHandler\n" +
				"sasl.jaas.config=M required clientId='ann' scope='s' clientSecret='SECRET' extension_logicalCluster='lkc-1' extension_identityPoolId='pool-1';",
			logintest.Secret, credentials + "&scope=s", "identityPoolId=pool-1 logicalCluster=lkc-1",
		},
		"librdkafka": {
			endpoint + "sasl.oauthbearer.method=oidc\nsasl.oauthbearer.client.id=ann\nsasl.oauthbearer.client.secret=SECRET\nsasl.oauthbearer.extensions=a=1,b=2",
			logintest.Secret, credentials, "a=1 b=2",
		},
		"Strimzi":               {strimzi + `oauth.client.secret="SECRET" oauth.audience=k oauth.sasl.extension.a=1;`, logintest.Secret, "audience=k&" + credentials, "a=1"},
		"Strimzi, refresh":      {strimzi + `oauth.refresh.token.location=word;`, "", "client_id=ann&grant_type=refresh_token&refresh_token=a.b.c", ""},
		"Strimzi, password":     {strimzi + `oauth.username=u oauth.password=p;`, "", "client_id=ann&grant_type=password&password=p&username=u", ""},
		"Strimzi, assertion":    {strimzi + `oauth.client.assertion.location=word;`, "", asserted, ""},
		"Kafka, as a client":    {issuer.Properties("ann") + "sasl.oauthbearer.assertion.file=word", "", asserted, ""},
		"Kafka, as a grant":     {endpoint + "sasl.oauthbearer.assertion.file=word\nsasl.oauthbearer.jwt.retriever.class=a.JwtBearerJwtRetriever", "", granted, ""},
		"librdkafka, assertion": {endpoint + "sasl.oauthbearer.assertion.file=word\nsasl.oauthbearer.grant.type=" + oauth.JWTBearerGrant, "", granted, ""},
	} {
		t.Run(name, func(t *testing.T) {
			before := len(issuer.Requests())
			c := mustReadConfig(t, strings.NewReplacer("URL", issuer.TokenURL, "SECRET", logintest.Secret).Replace(tt.text))
			sentToken(t, c)
			token, extensions := sentToken(t, c)
			got := issuer.Requests()[before:]
			if len(got) != 1 || got[0].Password != tt.password || got[0].Form.Encode() != tt.form {
				t.Errorf("got the requests %+v", got)
			}
			if issuer.Subject(token) != c.User() || extensions != tt.extensions || c.Warnings != "" {
				t.Errorf("got a token of %q for %q, the extensions %q and the warnings %q", issuer.Subject(token), c.User(), extensions, c.Warnings)
			}
		})
	}
}

func TestMadeAssertion(t *testing.T) {
	issuer, identity := logintest.NewIssuer(t), issue(t, "ann", nil, nil)
	const key = "\nsasl.oauthbearer.assertion."
	text := issuer.Properties("ann") + key + "private.key.file=" + writeConfig(t, withKey(identity)) + key + "claim.iss=me" + key + "claim.exp.seconds=90" +
		key + "claim.jti.include=true" + key + "template.file=" + writeConfig(t, `{"header": {"kid": "k"}, "payload": {"iss": "other", "aud": ["a"]}}`)
	sentToken(t, mustReadConfig(t, text))
	var claims jwt.RegisteredClaims
	token, err := jwt.ParseWithClaims(issuer.Requests()[0].Form.Get("client_assertion"), &claims, func(*jwt.Token) (any, error) {
		return identity.Leaf.PublicKey.(*rsa.PublicKey), nil
	})
	if err != nil {
		t.Fatal(err)
	}
	got := []any{token.Header["kid"], claims.Issuer, claims.Audience[0], claims.ExpiresAt.Sub(claims.NotBefore.Time), claims.ID != ""}
	if diff := cmp.Diff([]any{"k", "me", "a", 150 * time.Second, true}, got); diff != "" {
		t.Error(diff)
	}
	checkConfigError(t, text+key+"algorithm=ES256", "sasl.oauthbearer.assertion.algorithm: doesn't fit the key")
}

func TestTokensWithoutIssuer(t *testing.T) {
	file := writeConfig(t, "from-file\r\n")
	t.Setenv("OAUTH_ACCESS_TOKEN", "from-env")
	for text, want := range map[string][2]string{
		withOAuth + "sasl.oauthbearer.token.endpoint.url=file://" + file:                            {"from-file", ""},
		withStrimzi + `oauth.access.token.location="` + file + `";`:                                 {"from-file", ""},
		withStrimzi + `oauth.access.token=a;`:                                                       {"from-env", ""},
		withOAuth + "klogfs.oauth.command=printf '%s-%s' \"$HOME\" `a`;b\nsasl.login.class=a.Other": {"$HOME-`a`;b", ""},
		withOAuth + `klogfs.oauth.command=echo '{"token": "a", "extensions": {"b": "c"}}'`:          {"a", "b=c"},
	} {
		if token, extensions := sentToken(t, mustReadConfig(t, text)); [2]string{token, extensions} != want {
			t.Errorf("%s: got %q and %q", text, token, extensions)
		}
	}
	for _, text := range []string{
		`sasl.jaas.config=M required unsecuredLoginStringClaim_sub="ann";`, "enable.sasl.oauthbearer.unsecure.jwt=true\nsasl.oauthbearer.config=principal=ann",
	} {
		c := mustReadConfig(t, withOAuth+text)
		if token, _ := sentToken(t, c); c.User() != "ann" || !strings.HasSuffix(token, ".") {
			t.Errorf("%s: got the token %s of %q", text, token, c.User())
		}
	}
}

func TestOAuthConfigErrors(t *testing.T) {
	const endpoint = "sasl.oauthbearer.token.endpoint.url"
	for text, want := range map[string]string{
		"":                                                         endpoint + ": not set",
		endpoint + "=https://a:secret@b":                           endpoint + ": must begin with",
		endpoint + "=https://a":                                    endpoint + ": needs a client",
		"sasl.oauthbearer.extensions=secret":                       "sasl.oauthbearer.extensions: an extension must",
		"klogfs.oauth.command=a 'secret":                           "klogfs.oauth.command: a quote is not closed",
		"klogfs.oauth.command=a secret | b":                        "klogfs.oauth.command: runs without a shell",
		"klogfs.oauth.command=KEY=secret a":                        "klogfs.oauth.command: must begin with a program",
		"sasl.login.class=a.B\\\nkey=secret":                       "sasl.login.class: klogfs can't run this class",
		endpoint + "=https://a\nhttps.ca.location=missing":         "https.ca.location: no such file",
		"sasl.oauthbearer.metadata.authentication.type=azure_imds": "sasl.oauthbearer.metadata.authentication.type: klogfs asks no metadata service",
		"sasl.login.callback.handler.class=com.google.GcpLoginCallbackHandler": "sasl.login.callback.handler.class: klogfs can't run com.google.GcpLoginCallbackHandler; set klogfs.oauth.command",
	} {
		checkConfigError(t, withOAuth+text, want)
	}
}

func TestTokenErrors(t *testing.T) {
	issuer, broken := logintest.NewIssuer(t), logintest.NewIssuer(t)
	broken.Set(0, http.StatusServiceUnavailable)
	secure := httptest.NewTLSServer(issuer)
	defer secure.Close()
	redirecting := httptest.NewServer(http.RedirectHandler(issuer.TokenURL, http.StatusTemporaryRedirect))
	defer redirecting.Close()
	script := filepath.Join(t.TempDir(), "script")
	if err := errors.Join(os.WriteFile(script, nil, 0o700), os.Chmod(script, 0o707)); err != nil {
		t.Fatal(err)
	}
	t.Setenv("MY_PASSWORD", "env-secret")
	at := func(url string) string {
		return issuer.Properties("ann") + "sasl.oauthbearer.token.endpoint.url=" + url
	}
	const command = withOAuth + "klogfs.oauth.command="
	for _, tt := range []struct {
		text, want string
		temporary  bool
	}{
		{issuer.Properties("ann") + "sasl.oauthbearer.client.credentials.client.secret=secret2", "status 401 (invalid_client: wrong secret ***)", false},
		{broken.Properties("ann"), "status 503", true},
		{at(secure.URL + "?key=secret"), "unknown CA \"O=Acme Co\": add that to https.ca.location", true},
		{at(redirecting.URL), "status 307: check the URL", false},
		{at("file:/missing"), "token.endpoint.url: no such file", false},
		{command + "missing-program secret", "missing-program can't be started: executable file not found", false},
		{command + script, "run chmod go-w", false},
		{command + "env A=1 sh -e " + script, "run chmod go-w", false},
		{command + "echo two secret words", "must be one word", false},
		{command + "echo '{secret'", "must be a token, or JSON", false},
		{command + "true", "the token is empty", false},
		{command + "head -c 2000000 /dev/zero", "printed more than", false},
		{command + `sh -xc 'echo out-secret; echo log in $0 out-secret $MY_PASSWORD >&2; exit 3' arg-secret`, "exit status 3: log in *** *** ***", false},
		{command + "sh -c 'sleep 600 | cat'\nklogfs.oauth.command.timeout.ms=1", "didn't finish in time", true},
	} {
		err, _ := errors.AsType[*Error](mustReadConfig(t, tt.text).Prepare(t.Context(), ""))
		if err == nil || !strings.Contains(err.text, tt.want) || err.Temporary != tt.temporary || strings.Contains(strings.Replace(err.text, "wrong secret", "", 1), "secret") {
			t.Errorf("%s:\ngot %+v, want %q", tt.text, err, tt.want)
		}
	}
	trusted := writeConfig(t, toPEM("CERTIFICATE", secure.Certificate().Raw))
	sentToken(t, mustReadConfig(t, at(secure.URL)+"\nhttps.ca.location="+trusted))
	sentToken(t, mustReadConfig(t, withStrimzi+`oauth.token.endpoint.uri="`+secure.URL+`" oauth.refresh.token=a oauth.ssl.truststore.location="`+trusted+`";`))
}

func TestCommandOnlyFromPrivateFiles(t *testing.T) {
	provided := writeConfig(t, "command=echo a")
	name := writeConfig(t, withOAuth+"config.providers=file\nklogfs.oauth.command=${file:"+provided+":command}")
	for _, path := range []string{name, provided} {
		for mode, allowed := range map[os.FileMode]bool{0o664: false, 0o646: false, 0o644: true} {
			if err := os.Chmod(path, mode); err != nil {
				t.Fatal(err)
			}
			if _, err := readConfig(name); (err == nil) != allowed || err != nil && !strings.HasSuffix(err.Error(), "chmod go-w "+path) {
				t.Errorf("%s with the mode %v: got %v", path, mode, err)
			}
		}
		os.Chmod(path, 0o600)
	}
	fixture.Require(t, "root")
	if err := os.Chown(name, 1234, 0); err != nil {
		t.Fatal(err)
	}
	if _, err := readConfig(name); err == nil || !strings.Contains(err.Error(), "belongs to user 1234") {
		t.Errorf("got %v for another user's file", err)
	}
}

func TestRefreshTokenOutlastsRenewal(t *testing.T) {
	issuer := logintest.NewIssuer(t)
	text := withStrimzi + `oauth.token.endpoint.uri="` + issuer.TokenURL + `" oauth.refresh.token=a;`
	c := mustReadConfig(t, text)
	sentToken(t, c)
	fixture.WriteFile(t, c.file.Name, []byte(text+"\n# changed"))
	if sentToken(t, c); issuer.Requests()[1].Form.Get("refresh_token") != "refresh-1" {
		t.Errorf("got the requests %+v", issuer.Requests())
	}
}
