package s3

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"klogfs/internal/base/lazy"
	"klogfs/internal/base/retryafter"
	"klogfs/internal/base/usertext"
	"klogfs/internal/bucket/objects"
)

// failure is the error of a request, with its cause and remedy. It doesn't wrap the SDK's error, whose text may have secrets.
type failure struct {
	// kind is an error of package objects, or nil.
	kind error
	text string
	// status and code are the service's, if it has answered.
	status int
	code   string
	// badKeys is set if newer credentials may help.
	badKeys    bool
	retryAfter time.Duration
}

func (f *failure) Error() string {
	switch {
	case f.kind == nil:
		return f.text
	case f.text == "":
		return f.kind.Error()
	}
	return f.kind.Error() + ": " + f.text
}

func (f *failure) Unwrap() error { return f.kind }

// hasCode reports whether the service has answered with an error code.
func hasCode(err error, code string) bool {
	f, ok := errors.AsType[*failure](err)
	return ok && f.code == code
}

// isUnsupported reports whether the service lacks a kind of request.
func isUnsupported(err error) bool {
	f, ok := errors.AsType[*failure](err)
	return ok && (f.status == http.StatusNotImplemented || f.code == "NotImplemented")
}

func (c *Client) explain(r request, err error) *failure {
	if f, ok := errors.AsType[*failure](err); ok {
		return f
	}
	if missing, ok := errors.AsType[credentialsError](err); ok {
		if c.credentials.source() != "" { // their renewal may work later
			return &failure{kind: objects.ErrUnavailable, text: c.quote(missing.Error()), badKeys: true}
		}
		return &failure{text: c.quote(missing.Error())}
	}
	response, ok := errors.AsType[*smithyhttp.ResponseError](err)
	if !ok || response.Response == nil || response.Response.Response == nil || response.HTTPStatusCode() == 0 {
		return c.explainNetwork(err)
	}
	a := answer{status: response.HTTPStatusCode(), header: response.Response.Header}
	if api, ok := errors.AsType[smithy.APIError](err); ok {
		a.code = api.ErrorCode()
		a.message = api.ErrorMessage()
	} else if isXML(a.header) {
		return c.explainNetwork(err) // the body was cut off
	}
	return c.explainAnswer(r, a)
}

// quote makes a text from elsewhere safe to show.
func (c *Client) quote(text string) string {
	const longest = 400
	return usertext.Escape(usertext.Clip(c.credentials.hide(text), longest))
}

func (c *Client) service() string { return cmp.Or(c.endpoint, "Amazon S3 in "+c.quote(c.region)) }

// explainNetwork explains a request without a complete answer.
func (c *Client) explainNetwork(err error) *failure {
	cause := err
	for errors.Unwrap(cause) != nil {
		cause = errors.Unwrap(cause)
	}
	setting := "AWS_REGION"
	if c.endpoint != "" {
		setting = "AWS_ENDPOINT_URL"
	}
	_, unsent := errors.AsType[*smithy.OperationError](err)
	unsent = unsent && !errors.As(err, new(*smithyhttp.RequestSendError)) && !errors.As(err, new(*smithyhttp.ResponseError))
	text := c.quote(cause.Error())
	service := c.service()
	if proxied, ok := errors.AsType[*proxyError](err); ok {
		if f := c.explainProxy(proxied, text); f != nil {
			return f
		}
		service += " through the proxy " + c.quote(proxied.host)
	}
	switch {
	case unsent:
		return &failure{text: text + ": check AWS_REGION and the other AWS settings"}
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return &failure{text: fmt.Sprintf("can't trust %s: %s: check %s, or set AWS_CA_BUNDLE to the certificate of its CA", service, text, setting)}
	case errors.As(err, new(tls.RecordHeaderError)):
		return &failure{text: service + " doesn't speak TLS: check the port, or write http:// in AWS_ENDPOINT_URL"}
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		text = "the connection was closed"
	case errors.As(err, new(*net.DNSError)):
		text = "can't look up its name: " + text
	}
	return &failure{kind: objects.ErrUnavailable, text: fmt.Sprintf("%s: %s: check the service, the network and %s", service, text, setting)}
}

// answer is a refusal of the service.
type answer struct {
	status        int
	header        http.Header
	code, message string
}

var (
	expectedRegion = lazy.Regexp(`expecting '([\w-]+)'`)
	deniedAction   = lazy.Regexp(`to perform: ([\w-]+:\w+)`)
	wrongStyle     = lazy.Regexp(`(?i)virtual[ -]?host|path[ -]?style|SecondLevelDomain|InvalidPathAccess`)
	xmlType        = lazy.Regexp(`^$|^(application|text)/xml`)
)

func isXML(header http.Header) bool { return xmlType().MatchString(header.Get("Content-Type")) }

// region returns the bucket's region, if the answer tells it.
func (a answer) region() string {
	if match := expectedRegion().FindStringSubmatch(a.message); match != nil {
		return match[1]
	}
	return a.header.Get("X-Amz-Bucket-Region")
}

// refusesPathStyle goes by words, because each service has its own code. The denial of an action can quote any name.
func (a answer) refusesPathStyle() bool {
	return wrongStyle().MatchString(a.code+" "+a.message) && !retryafter.IsTemporary(a.status) && !deniedAction().MatchString(a.message)
}

func (c *Client) explainAnswer(r request, a answer) *failure {
	f := &failure{status: a.status, code: a.code}
	said := fmt.Sprintf("%s answered %d", c.service(), a.status)
	if a.code != "" {
		said += " " + c.quote(fmt.Sprintf("%s (%s)", a.code, a.message))
	}
	if problem := c.explainKeys(a.code); problem != "" {
		f.kind = objects.ErrDenied
		f.text = problem
		f.badKeys = true
		return f
	}
	redirected := a.status/100 == 3
	malformed := a.status == http.StatusBadRequest && !isTemporaryCode(a.code)
	switch {
	case a.code == "NoSuchKey", a.code == "NoSuchVersion":
		f.kind = objects.ErrNotFound
	case a.status == http.StatusPreconditionFailed:
		f.kind = objects.ErrExists
	case c.endpoint != "" && a.refusesPathStyle():
		f.text = said + ": if the service needs the bucket in the host name, set " + styleVariable + "=virtual"
	case a.code == "NoSuchBucket":
		f.text = fmt.Sprintf("%s has no bucket %s: check the name and AWS_ENDPOINT_URL, or create the bucket", c.service(), c.bucket)
	case a.code == "RequestTimeTooSkewed":
		f.text = objects.ClockError(c.Now()).Error()
	case (redirected || malformed) && a.region() != "" && a.region() != c.region:
		f.text = fmt.Sprintf("the bucket is in region %s, not %s: set AWS_REGION=%[1]s", c.quote(a.region()), c.quote(c.region))
	case a.status == http.StatusNotImplemented || a.code == "NotImplemented":
		f.text = said + ": klogfs needs a service with this feature"
	case retryafter.IsTemporary(a.status), a.status == http.StatusConflict, isTemporaryCode(a.code):
		f.kind = objects.ErrUnavailable
		f.text = said
		f.retryAfter = retryafter.Parse(a.header)
	case a.code == "InvalidObjectState":
		f.kind = objects.ErrArchived
		f.text = "thaw the backup's objects with S3's RestoreObject, wait until that is done, and remove the lifecycle rule that moves them to Glacier"
	case a.status == http.StatusForbidden:
		f.kind = objects.ErrDenied
		f.text = c.explainDenial(r.action, a.message)
	case redirected, a.status < http.StatusMultipleChoices, a.code == "", !isXML(a.header):
		f.text = said + ", which is no usual answer of S3: check AWS_ENDPOINT_URL, AWS_REGION and " + styleVariable
	default:
		f.text = said
	}
	return f
}

func isTemporaryCode(code string) bool {
	_, isThrottle := retry.DefaultThrottleErrorCodes[strings.TrimPrefix(code, "KMS.")]
	_, isRetryable := retry.DefaultRetryableErrorCodes[code]
	return isThrottle || isRetryable || code == "InternalError" || code == "IncompleteBody" || code == "BadDigest"
}

// explainKeys returns "" unless a code refuses the credentials themselves.
func (c *Client) explainKeys(code string) string {
	from := c.credentials.source()
	switch code {
	case "InvalidAccessKeyId":
		return fmt.Sprintf("%s doesn't know the access key (from %s): check the key, and AWS_ENDPOINT_URL", c.service(), from)
	case "SignatureDoesNotMatch":
		return fmt.Sprintf("the secret key doesn't belong to the access key (from %s): check AWS_SECRET_ACCESS_KEY, or the profile", from)
	case "ExpiredToken", "TokenRefreshRequired":
		return fmt.Sprintf("the credentials (from %s) have expired: renew them, or use a profile or a role that renews them", from)
	case "InvalidToken", "InvalidTokenId":
		return fmt.Sprintf("the session token of the credentials (from %s) is invalid or has expired: renew or unset AWS_SESSION_TOKEN", from)
	}
	return ""
}

// explainDenial names the likely causes. Uploads and downloads are often refused although their action is allowed.
func (c *Client) explainDenial(action, message string) string {
	if match := deniedAction().FindStringSubmatch(message); match != nil { // it can be one of KMS
		action = match[1]
	}
	text := fmt.Sprintf("allow %s for the credentials (from %s)", action, c.credentials.source())
	mayLack := fmt.Sprintf("the credentials (from %s) may lack %s", c.credentials.source(), action)
	first, _, _ := strings.Cut(action, " ")
	switch {
	case first == "s3:PutObject":
		text = "a policy may demand a certain --sse, --sse-kms-key-id or --storage-class, or " + mayLack + " or, with KMS, kms:GenerateDataKey"
	case strings.Contains(message, "explicit deny"):
		text = "change the policy that denies " + action
	case first == "s3:GetObject", first == "s3:GetObjectVersion":
		text = mayLack + " or, with KMS, kms:Decrypt"
	}
	if len(message) > len("Access Denied.") {
		text += ": " + c.quote(message)
	}
	return text
}
