package oauth

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"syscall"
	"time"

	"klogfs/internal/base/retryafter"
	"klogfs/internal/base/usertext"
)

// The grant and the client assertion of RFC 7523.
const (
	JWTBearerGrant  = "urn:ietf:params:oauth:grant-type:jwt-bearer"
	ClientAssertion = "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"
)

// Issuer is a token endpoint (RFC 6749).
type Issuer struct {
	URL       *url.URL
	Transport http.RoundTripper
	Timeout   time.Duration
	// ClientID and Secret go into the Authorization header. Without a Secret, the ClientID goes into the form.
	ClientID, Secret string
	// URLEncode encodes them first, as RFC 6749 demands. Kafka's clients don't by default, and some issuers rely on that.
	URLEncode bool
	// Form has the grant. Fresh has those of its fields that are read or made anew for each request.
	Form  url.Values
	Fresh map[string]func() (string, error)
	// Rotated has the refresh token that the issuer has sent in place of each one from Fresh. Most issuers take one only once.
	Rotated *sync.Map
}

// answer is the JSON of an issuer or a command. Some issuers send numbers as strings.
type answer struct {
	AccessToken  string      `json:"access_token"`
	IDToken      string      `json:"id_token"`
	RefreshToken string      `json:"refresh_token"`
	ExpiresIn    json.Number `json:"expires_in"`

	Error       string `json:"error"`
	Description string `json:"error_description"`

	// Commands also use these.
	Token      string            `json:"token"`
	AzureToken string            `json:"accessToken"`
	Extensions map[string]string `json:"extensions"`
}

func (a *answer) token() (Token, error) {
	value := cmp.Or(a.AccessToken, a.Token, a.AzureToken, a.IDToken)
	if value == "" {
		return Token{}, errors.New(`the JSON has neither "access_token" nor "token"`)
	}
	t, err := NewToken(value)
	if seconds, _ := a.ExpiresIn.Float64(); seconds > 0 && t.Expiry.IsZero() {
		t.Expiry = time.Now().Add(time.Duration(min(seconds, 1e9) * float64(time.Second)))
	}
	t.Extensions = a.Extensions
	return t, cmp.Or(err, CheckExtensions(t.Extensions))
}

// String names the issuer in messages.
func (i *Issuer) String() string {
	return "the token endpoint " + (&url.URL{Scheme: i.URL.Scheme, Host: i.URL.Host, Path: i.URL.Path}).String()
}

// Token is a Source.
func (i *Issuer) Token(ctx context.Context) (Token, error) {
	form, err := i.form()
	if err != nil {
		return Token{}, err
	}
	given := form.Get("refresh_token")
	if rotated, ok := i.Rotated.Load(given); ok {
		form.Set("refresh_token", rotated.(string))
	}
	resp, body, err := i.post(ctx, form)
	if err != nil {
		return Token{}, i.noAnswer(err)
	}
	var a answer
	err = json.Unmarshal(body, &a)
	if resp.StatusCode != http.StatusOK {
		return Token{}, i.refusal(resp, &a, form)
	}
	if err != nil {
		return Token{}, fmt.Errorf("%s didn't answer with a token in JSON: check the URL", i)
	}
	if given != "" && a.RefreshToken != "" {
		i.Rotated.Store(given, a.RefreshToken)
	}
	token, err := a.token()
	if err != nil {
		return Token{}, fmt.Errorf("%s: %w", i, err)
	}
	return token, nil
}

func (i *Issuer) form() (url.Values, error) {
	form := maps.Clone(i.Form)
	for name, read := range i.Fresh {
		value, err := read()
		if err != nil {
			return nil, err
		}
		form.Set(name, value)
	}
	if i.ClientID != "" && i.Secret == "" {
		form.Set("client_id", i.ClientID)
	}
	return form, nil
}

// post sends a form. It follows no redirect, which would pass the secrets on.
func (i *Issuer) post(ctx context.Context, form url.Values) (_ *http.Response, body []byte, _ error) {
	ctx, cancel := context.WithTimeout(ctx, i.Timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, i.URL.String(), strings.NewReader(form.Encode()))
	if err != nil {
		return nil, nil, errors.New("its URL is invalid")
	}
	req.Close = true
	req.Header = http.Header{"Content-Type": {"application/x-www-form-urlencoded"}, "Accept": {"application/json"}, "User-Agent": {"klogfs"}}
	switch {
	case i.Secret != "" && i.URLEncode:
		req.SetBasicAuth(url.QueryEscape(i.ClientID), url.QueryEscape(i.Secret))
	case i.Secret != "":
		req.SetBasicAuth(i.ClientID, i.Secret)
	}
	resp, err := i.Transport.RoundTrip(req)
	if err != nil {
		return nil, nil, err
	}
	defer func() { _ = resp.Body.Close() }() // it was only read
	body, err = usertext.ReadAll(resp.Body, maxAnswer)
	return resp, body, err
}

// noAnswer returns the error for a request that has failed.
func (i *Issuer) noAnswer(cause error) error {
	err := fmt.Errorf("%w from %s: %s", ErrUnavailable, i, describe(cause))
	if errors.Is(cause, io.EOF) || errors.Is(cause, io.ErrUnexpectedEOF) || errors.Is(cause, syscall.ECONNRESET) {
		return busy(err, 0)
	}
	return err
}

// describe returns why a request has failed, without the local port.
func describe(err error) string {
	if errors.Is(err, context.DeadlineExceeded) {
		return "it doesn't answer"
	}
	if op, ok := err.(*net.OpError); ok { //nolint:errorlint // text that wraps one must stay
		err = op.Err
	}
	return usertext.Escape(err.Error())
}

// refusal returns the error for an answer without a token. It quotes only the fields that RFC 6749 has for people.
func (i *Issuer) refusal(resp *http.Response, a *answer, form url.Values) error {
	status := resp.StatusCode
	text := fmt.Sprintf("%s answered with HTTP status %d", i, status)
	if a.Error != "" {
		description, _, _ := strings.Cut(a.Description, "Trace ID") // Entra ID adds that and the time
		secrets := []string{i.Secret, url.QueryEscape(i.Secret), form.Get("password"), form.Get("refresh_token"), form.Get("assertion"), form.Get("client_assertion")}
		text += " (" + Redact(strings.TrimSuffix(a.Error+": "+description, ": "), secrets...) + ")"
	}
	switch {
	case retryafter.IsTemporary(status):
		return busy(fmt.Errorf("%w: %s", ErrUnavailable, text), retryafter.Parse(resp.Header))
	case status != http.StatusBadRequest && status != http.StatusUnauthorized && status != http.StatusForbidden:
		return fmt.Errorf("%s: check the URL", text)
	case !i.URLEncode && url.QueryEscape(i.ClientID+i.Secret) != i.ClientID+i.Secret && i.Secret != "":
		return fmt.Errorf("%s: check the client's ID, secret and scope; the issuer may need sasl.oauthbearer.header.urlencode=true", text)
	}
	return fmt.Errorf("%s: check the client's ID, credentials and scope", text)
}
