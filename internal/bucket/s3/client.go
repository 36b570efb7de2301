// Package s3 stores the objects of a backup in Amazon S3, or in a service with its protocol.
//
// The SDK finds the settings, and signs and encodes requests. This package repeats them, because the SDK doesn't repeat
// one whose body is cut off.
package s3

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	sdk "github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"klogfs/internal/base/awslogin"
	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/objects"
)

// defaultRegion is the region that most other services expect. Amazon's answer names the right one.
const defaultRegion = "us-east-1"

// styleVariable says whether the bucket's name is in the host name or in the path. The SDK has no such setting.
const styleVariable = "KLOGFS_S3_ADDRESSING_STYLE"

// Client is an objects.Store.
type Client struct {
	address
	api         *sdk.Client
	transport   *transport
	credentials *credentials
	log         *slog.Logger
	waiter      *Waiter
	pending     atomic.Int64
	// region and endpoint are for messages. endpoint is empty for Amazon's.
	region, endpoint string
	// lockMode is set once the service has told it. It is empty without Object Lock.
	lockMode atomic.Pointer[types.ObjectLockRetentionMode]
	// leastLock is the duration of the bucket's default retention. It is set before lockMode.
	leastLock atomic.Int64

	// storage and singleWriter are from SetWriting.
	storage      format.Storage
	singleWriter bool
	// Only a single writer uses unanswered, which has the keys that may have been stored, and unconditional, which is set
	// once the service has refused If-None-Match.
	unanswered    sync.Map
	unconditional atomic.Bool
}

var _ objects.Store = (*Client)(nil)

// Open returns a client for s3://BUCKET/PREFIX, with AWS's usual settings. It makes no request. log may be nil. The options
// take the place of the environment.
func Open(ctx context.Context, name string, log *slog.Logger, options ...func(*config.LoadOptions) error) (*Client, error) {
	address, err := parseAddress(name)
	if err != nil {
		return nil, err
	}
	if style := os.Getenv(styleVariable); style != "" && style != "virtual" && style != "path" {
		return nil, fmt.Errorf("%s is %q: set it to virtual or path", styleVariable, style)
	}
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	options = slices.Concat(awslogin.Options(), options)
	options = append(options, config.WithDefaultRegion(defaultRegion), config.WithCredentialsCacheOptions(renewEarly))
	load := func(ctx context.Context) (aws.Config, error) { return config.LoadDefaultConfig(ctx, options...) }
	settings, err := load(ctx)
	if err != nil {
		return nil, fmt.Errorf("read the AWS settings: %w: check AWS_PROFILE, the other AWS_ variables, and ~/.aws/config", err)
	}
	c := &Client{address: address, log: log, region: settings.Region, transport: newTransport(settings.HTTPClient)}
	c.credentials = &credentials{load: load, provider: settings.Credentials}
	c.api = sdk.NewFromConfig(settings, c.configure)
	if err := checkEndpoint(c.endpoint); err != nil {
		return nil, err
	}
	return c, nil
}

func renewEarly(o *aws.CredentialsCacheOptions) { o.ExpiryWindow = time.Minute }

func (c *Client) configure(o *sdk.Options) {
	c.endpoint = aws.ToString(o.BaseEndpoint)
	style := os.Getenv(styleVariable)
	o.UsePathStyle = style == "path" || style == "" && c.endpoint != ""
	o.HTTPSignerV4 = signer{o.HTTPSignerV4}
	o.HTTPClient = c.transport
	o.Credentials = c.credentials
	o.Retryer = aws.NopRetryer{}
	o.RetryMaxAttempts = 0
	o.ContinueHeaderThresholdBytes = -1 // Expect: 100-continue would cost a round trip
	o.RequestChecksumCalculation = aws.RequestChecksumCalculationWhenRequired
	o.ResponseChecksumValidation = aws.ResponseChecksumValidationWhenRequired
}

// checkEndpoint doesn't quote a bad endpoint, which may have a password.
func checkEndpoint(endpoint string) error {
	if endpoint == "" {
		return nil
	}
	u, err := url.Parse(endpoint)
	switch {
	case err == nil && u.User != nil:
		return errors.New("the S3 endpoint has a user or password: remove them from AWS_ENDPOINT_URL, and set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	case err != nil, u.Scheme != "http" && u.Scheme != "https", u.Hostname() == "", hasSecretParts(endpoint):
		return errors.New("the S3 endpoint is invalid: set AWS_ENDPOINT_URL to a URL like https://HOST:PORT")
	}
	return nil
}

// Now implements objects.Store.
func (c *Client) Now() time.Time { return c.transport.clock.now() }

// Close closes the connections that are not in use.
func (c *Client) Close() { c.transport.next.CloseIdleConnections() }
