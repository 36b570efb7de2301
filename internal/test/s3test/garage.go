package s3test

import (
	"fmt"
	"net/url"
	"os/exec"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// GarageDomain is Garage's domain for virtual-hosted addresses. It has no address, so clients need the server as their HTTP_PROXY.
const GarageDomain = "garage.test"

const garageConfig = `metadata_dir = "%[1]s/meta"
data_dir = "%[1]s/data"
db_engine = "sqlite"
replication_factor = 1
rpc_bind_addr = %[2]q
rpc_public_addr = %[2]q
rpc_secret = %[3]q

[s3_api]
api_bind_addr = %[4]q
s3_region = %[5]q
root_domain = %[6]q
`

// StartGarage starts the program garage, a service without conditional writes, versions and locks. Only make soak runs the test.
func StartGarage(tb testing.TB) *Server {
	tb.Helper()
	fixture.Soak(tb)
	fixture.Require(tb, "garage")
	dir := tb.TempDir()
	secret := strings.Repeat("5e", 32)
	endpoint := &url.URL{Scheme: "http", Host: kafkatest.ReserveAddr(tb)}
	config := dir + "/garage.toml"
	fixture.WriteFile(tb, config, fmt.Appendf(nil, garageConfig, dir, kafkatest.ReserveAddr(tb), secret, endpoint.Host, region, GarageDomain))
	log := runServer(tb, exec.Command("garage", "-c", config, "server"))
	garage := func(args ...string) string {
		var out []byte
		fixture.Until(tb, func() (err error) { // the server may still be starting
			out, err = exec.Command("garage", append([]string{"-c", config}, args...)...).Output()
			if err != nil {
				return fmt.Errorf("garage %q: %w\n%s", args, err, log)
			}
			return nil
		})
		return string(out)
	}
	node, _, _ := strings.Cut(garage("node", "id", "--quiet"), "@")
	garage("layout", "assign", "--zone", "here", "--capacity", "1G", node)
	garage("layout", "apply", "--version", "1")
	garage("bucket", "create", BucketName)
	s := &Server{
		Writer: aws.Credentials{AccessKeyID: "GK" + strings.Repeat("1", 24), SecretAccessKey: secret},
		Reader: aws.Credentials{AccessKeyID: "GK" + strings.Repeat("2", 24), SecretAccessKey: secret},
	}
	for _, keys := range []aws.Credentials{s.Writer, s.Reader} {
		garage("key", "import", "--yes", keys.AccessKeyID, secret)
		garage("bucket", "allow", "--read", "--key", keys.AccessKeyID, BucketName)
	}
	garage("bucket", "allow", "--write", "--key", s.Writer.AccessKeyID, BucketName)
	s.listen(tb, NewProxy(endpoint))
	return s
}
