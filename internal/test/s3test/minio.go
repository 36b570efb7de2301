package s3test

import (
	"encoding/base64"
	"fmt"
	"net/url"
	"os/exec"
	"syscall"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	sdk "github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/sts"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// LockedBucket is a second bucket of MinIO. It has Object Lock, without a default rule.
const LockedBucket = "locked"

// KMSKey is the only key of MinIO's KMS.
const KMSKey = "backup-key"

const adminKey = "administrator"

// MinIO is a Server that checks signatures and policies.
type MinIO struct {
	*Server
	// Admin may do everything. Its requests don't pass the proxy.
	Admin *sdk.Client
	sts   *sts.Client
}

// StartMinIO starts the program minio, with the buckets BucketName and LockedBucket. make test skips the test.
func StartMinIO(tb testing.TB) *MinIO {
	tb.Helper()
	fixture.Long(tb)
	fixture.Require(tb, "minio")
	endpoint := &url.URL{Scheme: "http", Host: kafkatest.ReserveAddr(tb)}
	output := runMinIO(tb, endpoint.Host)
	direct := new(endpoint.String())
	admin := credentials.NewStaticCredentialsProvider(adminKey, Secret, "")
	m := &MinIO{Server: new(Server)}
	m.Admin = sdk.New(sdk.Options{Region: region, BaseEndpoint: direct, Credentials: admin, UsePathStyle: true, RetryMaxAttempts: 1})
	m.sts = sts.New(sts.Options{Region: region, BaseEndpoint: direct, Credentials: admin})
	for _, name := range []string{BucketName, LockedBucket} {
		fixture.Until(tb, func() error {
			_, err := m.Admin.CreateBucket(tb.Context(), &sdk.CreateBucketInput{Bucket: &name, ObjectLockEnabledForBucket: new(name == LockedBucket)})
			if err != nil {
				return fmt.Errorf("%w\n%s", err, output)
			}
			return nil
		})
	}
	m.Writer = m.User(tb, Policy("*", "", WriterActions...))
	m.Reader = m.User(tb, Policy("*", "", ReaderActions...))
	m.listen(tb, NewProxy(endpoint))
	return m
}

func runMinIO(tb testing.TB, address string) *fixture.Buffer {
	tb.Helper()
	server := exec.Command("minio", "server", "--quiet", "--address", address, tb.TempDir())
	server.Env = []string{
		"HOME=" + tb.TempDir(), "MINIO_ROOT_USER=" + adminKey, "MINIO_ROOT_PASSWORD=" + Secret,
		"MINIO_UPDATE=off", "MINIO_BROWSER=off", "MINIO_SITE_REGION=" + region,
		"MINIO_KMS_SECRET_KEY=" + KMSKey + ":" + base64.StdEncoding.EncodeToString(make([]byte, 32)),
	}
	return runServer(tb, server)
}

// runServer runs a program until the test ends, and returns its output.
func runServer(tb testing.TB, server *exec.Cmd) *fixture.Buffer {
	tb.Helper()
	output := new(fixture.Buffer)
	server.Stdout = output
	server.Stderr = output
	server.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := server.Start(); err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		_ = server.Process.Kill() // it may have ended
		_ = server.Wait()         // reports the signal
	})
	return output
}

// User returns credentials that have only the permissions of an IAM policy.
func (m *MinIO) User(tb testing.TB, policy string) aws.Credentials {
	tb.Helper()
	const seconds = 12 * 60 * 60
	input := &sts.AssumeRoleInput{RoleArn: new("arn:minio:iam:::role/any"), RoleSessionName: new("test"), Policy: &policy, DurationSeconds: new(int32(seconds))}
	var keys aws.Credentials
	fixture.Until(tb, func() error { // MinIO loads its users after its buckets
		output, err := m.sts.AssumeRole(tb.Context(), input)
		if err == nil {
			c := output.Credentials
			keys = aws.Credentials{AccessKeyID: *c.AccessKeyId, SecretAccessKey: *c.SecretAccessKey, SessionToken: *c.SessionToken}
		}
		return err
	})
	return keys
}
