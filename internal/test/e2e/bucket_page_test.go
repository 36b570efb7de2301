package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"klogfs/internal/test/console"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
	"klogfs/internal/test/s3test"
)

// pageCluster makes the mount "cluster" the cluster of the pages. Its group billing has read the first of two orders.
const pageCluster = `klogfs mount --create --daemon --log-file cluster.log --allow-delete --listen broker:9092 -c offsets.topic.num.partitions=1 data cluster
mkdir cluster/topics/orders
printf '%s\n' '{"id":1,"item":"tea"}' '{"id":2,"item":"milk"}' >> cluster/orders-0/write
echo 1 > cluster/groups/billing/orders-0/offset`

// newBucketShell returns a shell in a new directory, with pageCluster and the credentials of a server's writer.
func newBucketShell(t *testing.T, server *s3test.Server, oldnew ...string) (shell *console.Shell, dir string) {
	dir = t.TempDir()
	t.Cleanup(func() { detachAll(t, dir) })
	env := slices.Concat(os.Environ(), server.Env(), []string{"HOME=" + dir, "XDG_STATE_HOME=", "XDG_CACHE_HOME="})
	oldnew = append(oldnew, "s3://backups/", server.Address(""), "broker:9092", kafkatest.ReserveAddr(t))
	shell = console.NewShell(t, dir, env, oldnew...)
	shell.MustRun(t, console.Example{Command: pageCluster})
	return shell, dir
}

// TestBucketPage runs the commands in docs/bucket.md. Those that only read have the reader's credentials.
func TestBucketPage(t *testing.T) {
	t.Parallel()
	fixture.Long(t)
	require(t, "/dev/fuse", "bash", "jq", "age-keygen", "rclone", "flock")
	server := s3test.Start(t)
	shell, _ := newBucketShell(t, server, "/backup/kafka", "mirror", "/var/lib/kafka/data", "restored", "2026-12-17T14:00", `"$before"`,
		"remote:backups/", `":s3,provider=Other,env_auth,list_version=2,endpoint='$AWS_ENDPOINT_URL':"`+s3test.BucketName+"/")
	shell.MustRun(t, console.Load(t, "docs/bucket.md", "Back up to a bucket")...)

	shell.MustRun(t, console.Example{Command: "klogfs mirror --once --quiet kafka://broker:9092 mirror"})
	shell.MustRun(t, console.Load(t, "docs/bucket.md", "Upload an existing backup")...)
	shell.MustRun(t, console.Example{Command: "klogfs cat s3://backups/kafka orders | cmp - cluster/orders-0/values"})

	shell.MustRun(t, console.Load(t, "docs/bucket.md", "Change the key")...)
	shell.MustRun(t, console.Example{Command: "klogfs cat --key-file new.key s3://backups/new orders | cmp - cluster/orders-0/values"})
	shell.MustRun(t, cronJob(t))

	shell.MustRun(t, exportOf(server.ReaderEnv()), console.Example{Command: "unset AWS_CA_BUNDLE; export RCLONE_FAST_LIST=true"})
	shell.MustRun(t, console.Load(t, "docs/bucket.md", "Copy a backup")...)
	shell.MustRun(t, console.Example{
		Command: "klogfs check --max-age 26h --against kafka://broker:9092 s3://backups/prod",
		Want:    "…\nklogfs: the backup is good: a mirror of cluster …\n",
	})
	shell.MustRun(t, console.Load(t, "docs/bucket.md", "Read and restore")...)
	shell.MustRun(t, console.Example{Command: "klogfs cat restored orders | cmp - cluster/orders-0/values"})

	// A service may know the times of its objects only to the second.
	shell.MustRun(t, exportOf(server.Env()),
		console.Example{Command: "before=$(($(date +%s) + 1)); sleep 2; rmdir cluster/topics/orders"},
		console.Example{Command: "klogfs mirror --once --quiet kafka://broker:9092 s3://backups/prod"},
		console.Example{Command: "klogfs cat s3://backups/prod orders 2> /dev/null || echo $?", Want: "2\n"},
		exportOf(server.ReaderEnv()))
	shell.MustRun(t, console.Load(t, "docs/bucket.md", "Go back in time")...)
	shell.MustRun(t,
		console.Example{Command: "cat cluster/groups/billing/orders-0/unread", Want: `{"id":2,"item":"milk"}` + "\n"},
		console.Example{Command: "klogfs umount cluster"})
}

// cronJob returns the page's line for cron. It must print nothing, or cron would send mail after each run.
func cronJob(t *testing.T) console.Example {
	job := regexp.MustCompile(`(?m)^(B=.*)\n0 2,14 \* \* \* backup (.*)$`).FindStringSubmatch(string(readProject(t, "docs/bucket.md")))
	if job == nil {
		t.Fatal("docs/bucket.md has no line for cron")
	}
	return console.Example{Command: job[1] + " sh -c '" + job[2] + "' 2>&1 && echo ok", Want: "ok\n"}
}

func exportOf(env []string) console.Example {
	return console.Example{Command: "export " + strings.Join(env, " ")}
}

// TestBucketRecipe gets a segment with the recipe in docs/internals/bucket-format.md. The segment has grown in several
// runs of the mirror, so it has large and small pieces, in shared blocks and in blocks of its own. It must equal the cluster's.
func TestBucketRecipe(t *testing.T) {
	t.Parallel()
	fixture.Long(t)
	require(t, "/dev/fuse", "bash", "awk", "age", "age-keygen", "zstd")
	server := s3test.Start(t)
	shell, dir := newBucketShell(t, server)
	shell.MustRun(t, console.Example{Command: `age-keygen -o backup.key && export KLOGFS_KEY_FILE=$PWD/backup.key
		for lines in 1 1000000 10 1000; do
			seq $lines >> cluster/orders-0/write
			klogfs mirror --once --quiet kafka://broker:9092 s3://backups/prod
		done`})
	for _, key := range server.Bucket.Keys() {
		name := filepath.Join(dir, key)
		fixture.MkdirAll(t, filepath.Dir(name))
		fixture.WriteFile(t, name, server.Bucket.Content(key))
	}
	shell.MustRun(t, console.Example{Command: "cd prod"})
	shell.MustRun(t, console.Load(t, "docs/internals/bucket-format.md", "Get a segment without klogfs")...)
	shell.MustRun(t, console.Example{Command: "cmp orders.log ../cluster/orders-0/segments/*.log && klogfs umount ../cluster"})
}
