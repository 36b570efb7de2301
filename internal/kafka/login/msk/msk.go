// Package msk logs in to Amazon MSK with IAM.
package msk

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/twmb/franz-go/pkg/sasl"

	"klogfs/internal/base/awslogin"
	"klogfs/internal/base/lasting"
	"klogfs/internal/base/lazy"
)

const (
	service = "kafka-cluster"
	// renewEarly is how long before their end credentials are renewed. A broker refuses a session that would be short.
	renewEarly = 5 * time.Minute
	// reloadAge is how long credentials without an end are used. Then their files are read again.
	reloadAge = time.Minute
)

// Settings are the options of AWS's login module. All may be empty.
type Settings struct {
	Profile                                string
	Role, Session, ExternalID, RoleRegion  string
	RoleKeyID, RoleSecretKey, SessionToken string
}

// Mechanism is the SASL mechanism AWS_MSK_IAM. It is safe for concurrent use.
type Mechanism struct {
	Settings
	// Log gets a warning if a renewal fails. It must be set.
	Log *slog.Logger

	mu          sync.Mutex
	credentials aws.Credentials
	region      string
	loaded      time.Time
	// rejected is set if a broker has refused the credentials.
	rejected   bool
	conditions lasting.Tracker
}

// Name implements sasl.Mechanism.
func (*Mechanism) Name() string { return "AWS_MSK_IAM" }

// User returns "": IAM has policies instead of ACLs.
func (*Mechanism) User() string { return "" }

// Rejected makes the next login look for new credentials, and describes the old ones.
func (m *Mechanism) Rejected() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.rejected = true
	source, _, _ := strings.Cut(m.credentials.Source, ":")
	return fmt.Sprintf("check that the AWS credentials (from %s) are valid, and that their policy allows kafka-cluster:Connect", source)
}

// regionInHost matches the names that MSK gives to brokers.
var regionInHost = lazy.Regexp(`\.([a-z]+(?:-[a-z]+)+-\d+)\.(?:amazonaws|api)\.`)

// Authenticate implements sasl.Mechanism. The message is a request with a signature of version 4, as JSON. franz-go has
// one too, but doesn't take the region from a profile.
func (m *Mechanism) Authenticate(ctx context.Context, address string) (sasl.Session, []byte, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, nil, err
	}
	var region string
	if match := regionInHost().FindStringSubmatch(strings.ToLower(host)); match != nil {
		region = match[1]
	}
	keys, configured, err := m.current(ctx, region)
	if err != nil {
		return nil, nil, err
	}
	if region = cmp.Or(region, configured); region == "" {
		return nil, nil, fmt.Errorf("the name %s doesn't tell the AWS region: set AWS_REGION, or region in the profile", host)
	}
	const emptySum = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855" // SHA-256 of no bytes
	query := url.Values{"Action": {service + ":Connect"}, "X-Amz-Expires": {"900"}}
	req := &http.Request{Method: http.MethodGet, Header: http.Header{}, URL: &url.URL{Scheme: "https", Host: host, Path: "/", RawQuery: query.Encode()}}
	signed, _, err := v4.NewSigner().PresignHTTP(ctx, keys, req, emptySum, service, region, time.Now())
	if err == nil {
		_, signed, _ = strings.Cut(signed, "?")
		query, err = url.ParseQuery(signed)
	}
	if err != nil {
		return nil, nil, errors.New("can't sign the request for AWS_MSK_IAM") // the error may quote the session token
	}
	fields := map[string]string{"version": "2020_10_22", "host": host, "user-agent": "klogfs"}
	for name := range query {
		fields[strings.ToLower(name)] = query.Get(name)
	}
	message, err := json.Marshal(fields)
	return session{}, message, err
}

type session struct{}

// Challenge implements sasl.Session.
func (session) Challenge(answer []byte) (done bool, _ []byte, _ error) {
	if len(answer) == 0 {
		return false, nil, errors.New("the broker's answer to AWS_MSK_IAM is empty")
	}
	return true, nil, nil
}

// current returns credentials and the configured region. If a renewal fails, the old ones serve until they expire.
func (m *Mechanism) current(ctx context.Context, brokerRegion string) (aws.Credentials, string, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	age, old := time.Since(m.loaded), m.credentials
	ending := old.CanExpire && time.Until(old.Expires) < renewEarly || !old.CanExpire && age > reloadAge
	if old.HasKeys() && (age < time.Second || !ending && !m.rejected) {
		return old, m.region, nil
	}
	keys, region, err := m.load(ctx, brokerRegion)
	if err != nil && (m.rejected || !old.CanExpire || old.Expired()) {
		return keys, "", err
	}
	m.conditions.Report(m.Log, slog.LevelWarn, "can't renew the AWS credentials, using the old ones", err)
	if m.loaded = time.Now(); err == nil {
		m.credentials, m.region, m.rejected = keys, region, false
	}
	return m.credentials, m.region, nil
}

// load finds credentials as the SDK does: in the environment, a profile, a container or the instance.
func (m *Mechanism) load(ctx context.Context, brokerRegion string) (aws.Credentials, string, error) {
	options := append(awslogin.Options(), config.WithSharedConfigProfile(m.Profile), config.WithDefaultRegion(cmp.Or(m.RoleRegion, brokerRegion)))
	if m.RoleKeyID != "" {
		options = append(options, config.WithCredentialsProvider(credentials.NewStaticCredentialsProvider(m.RoleKeyID, m.RoleSecretKey, m.SessionToken)))
	}
	c, err := config.LoadDefaultConfig(ctx, options...)
	if err != nil {
		return aws.Credentials{}, "", awslogin.Explain(err)
	}
	if m.Role != "" {
		client := sts.NewFromConfig(c, func(o *sts.Options) { o.Region = cmp.Or(m.RoleRegion, o.Region, "aws-global") })
		c.Credentials = stscreds.NewAssumeRoleProvider(client, m.Role, func(o *stscreds.AssumeRoleOptions) {
			if o.RoleSessionName = cmp.Or(m.Session, awslogin.Session); m.ExternalID != "" {
				o.ExternalID = &m.ExternalID
			}
		})
	}
	keys, err := c.Credentials.Retrieve(ctx)
	if err != nil {
		return keys, "", awslogin.Explain(err)
	}
	return keys, c.Region, nil
}
