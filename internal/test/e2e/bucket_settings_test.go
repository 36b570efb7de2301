package e2e

import (
	"cmp"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
	"klogfs/internal/test/s3test"
)

// bucketSite is a directory with the mount "cluster", which serves the topic orders at $CLUSTER.
type bucketSite struct {
	t       *testing.T
	dir     string
	cluster string
}

func newBucketSite(t *testing.T, server *s3test.Server) *bucketSite {
	require(t, "/dev/fuse", "bash")
	address := kafkatest.ReserveAddr(t)
	s := &bucketSite{t: t, dir: t.TempDir(), cluster: "kafka://" + address}
	t.Cleanup(func() { detachAll(t, s.dir) })
	s.must(server.Env(), `klogfs mount --create --daemon --log-file cluster.log --allow-delete --listen `+address+` -c offsets.topic.num.partitions=1 data cluster
		mkdir cluster/topics/orders
		seq 1000 >> cluster/orders-0/write
		echo 400 > cluster/groups/billing/orders-0/offset`)
	t.Cleanup(func() { s.must(server.Env(), "klogfs umount cluster") })
	return s
}

// run runs a script with the settings of a server, and returns all its output.
func (s *bucketSite) run(env []string, script string) (string, error) {
	cmd := exec.Command("bash", "-euo", "pipefail", "-c", script)
	cmd.Dir = s.dir
	cmd.Env = slices.Concat(os.Environ(), []string{"HOME=" + s.dir, "XDG_STATE_HOME=", "XDG_CACHE_HOME=", "CLUSTER=" + s.cluster}, env)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (s *bucketSite) must(env []string, script string) string {
	s.t.Helper()
	out, err := s.run(env, script)
	if err != nil {
		s.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return out
}

// refuses checks that a script fails with a message, and shows no secret.
func (s *bucketSite) refuses(t *testing.T, env []string, script, want string) {
	t.Helper()
	out, err := s.run(env, script)
	if err == nil || !strings.Contains(out, want) {
		t.Errorf("%s: got %v, want a failure with %q:\n%s", script, err, want, out)
	}
	t.Log(out)
	for _, variable := range append(env, "AWS_SECRET_ACCESS_KEY="+s3test.Secret) {
		name, secret, _ := strings.Cut(variable, "=")
		if (name == "AWS_SECRET_ACCESS_KEY" || name == "AWS_SESSION_TOKEN") && secret != "" && strings.Contains(out, secret) {
			t.Errorf("%s shows %s:\n%s", script, name, out)
		}
	}
}

// TestBucketBadSettings: a mirror that would run for ever ends with the cause and the remedy, and leaves the bucket as it was.
func TestBucketBadSettings(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	site := newBucketSite(t, s3test.Start(t))
	refuse := func(fault s3test.Fault) func(*s3test.Server) {
		return func(s *s3test.Server) { s.SetHook(func(s3test.Request) s3test.Fault { return fault }) }
	}
	for name, c := range map[string]struct {
		setUp        func(*s3test.Server)
		env, address string
		// mirror and reader are in the messages. A reader isn't tried without one.
		mirror, reader string
	}{
		"address":        {address: "s3://key:" + s3test.Secret + "@backups/prod", mirror: "write s3://BUCKET/PREFIX", reader: "write s3://BUCKET/PREFIX"},
		"scheme":         {address: "s3a://backups/prod", mirror: "neither a directory nor s3://BUCKET/PREFIX"},
		"empty key":      {env: "KLOGFS_KEY_FILE=", mirror: "KLOGFS_KEY_FILE is empty"},
		"bucket":         {address: "s3://other/prod", mirror: "has no bucket other", reader: "has no bucket other"},
		"no credentials": {env: "AWS_ACCESS_KEY_ID=", mirror: "set AWS_PROFILE", reader: "set AWS_PROFILE"},
		"read-only":      {env: "AWS_ACCESS_KEY_ID=reader", mirror: "allow s3:GetBucketObjectLockConfiguration", reader: "it is empty"},
		"unreachable":    {env: "AWS_ENDPOINT_URL_S3=http://" + kafkatest.ReserveAddr(t), mirror: "connection refused", reader: "connection refused"},
		"password":       {env: "AWS_ENDPOINT_URL_S3=http://me:" + s3test.Secret + "@" + kafkatest.ReserveAddr(t), mirror: "has a user or password"},
		"expired":        {setUp: refuse(s3test.Fault{Status: 400, Code: "ExpiredToken"}), mirror: "have expired: renew them"},
		"region": {
			setUp:  refuse(s3test.Fault{Status: 301, Code: "PermanentRedirect", Header: http.Header{"X-Amz-Bucket-Region": {"eu-west-1"}}}),
			mirror: "set AWS_REGION=eu-west-1", reader: "set AWS_REGION=eu-west-1",
		},
		"clock":         {setUp: func(s *s3test.Server) { s.Bucket.Advance(10 * time.Minute) }, mirror: "behind the bucket's"},
		"clock far off": {setUp: func(s *s3test.Server) { s.Bucket.Advance(-time.Hour) }, mirror: "ahead of the bucket's", reader: "ahead of the bucket's"},
		"conditions":    {setUp: func(s *s3test.Server) { s.Bucket.IgnoreConditions() }, mirror: "ignores conditional writes"},
		"other files":   {setUp: func(s *s3test.Server) { s.Bucket.Overwrite("prod/a.jpg", nil) }, mirror: "choose an empty prefix", reader: "check the prefix"},
	} {
		t.Run(name, func(t *testing.T) {
			server := s3test.Start(t)
			if c.setUp != nil {
				c.setUp(server)
			}
			env := append(server.Env(), "BACKUP="+cmp.Or(c.address, server.Address("prod")))
			env = append(env, strings.Fields(c.env)...)
			before := server.Bucket.Keys()
			site.refuses(t, env, `timeout 5m klogfs mirror "$CLUSTER" "$BACKUP"`, c.mirror)
			if c.reader != "" {
				site.refuses(t, env, `klogfs cat "$BACKUP" orders`, c.reader)
			}
			if after := server.Bucket.Keys(); !slices.Equal(before, after) {
				t.Errorf("the bucket had %q, and has %q", before, after)
			}
		})
	}
}
