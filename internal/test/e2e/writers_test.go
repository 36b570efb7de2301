package e2e

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"klogfs/internal/test/fixture"
)

// TestWriters runs the scripts in testdata/writers on each kind of writable mount. klogfs serve is the cluster.
//
// A script mounts with "klogfs mount $BEHIND $SOURCE". $KIND is store, cluster or behind. The condition [store] holds for
// the first one, and [behind] for the last. $SERVER is the cluster's process. Where a source differs, the script says why.
func TestWriters(t *testing.T) {
	fixture.Long(t)
	require(t, "/dev/fuse", "bash")
	for _, kind := range []string{"store", "cluster", "behind"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			testscript.Run(t, writerParams(t, kind))
		})
	}
}

func writerParams(t *testing.T, kind string) testscript.Params {
	params := scriptParams(t)
	params.Dir = "testdata/writers"
	condition := params.Condition
	params.Condition = func(name string) (bool, error) {
		if name == "store" || name == "behind" {
			return name == kind, nil
		}
		return condition(name)
	}
	setup := params.Setup
	params.Setup = func(env *testscript.Env) error {
		env.Setenv("KIND", kind)
		env.Setenv("SOURCE", "data")
		// For a cluster, -- only ends the flags.
		env.Setenv("BEHIND", map[string]string{"store": "--create", "cluster": "--", "behind": "--write-behind"}[kind])
		if kind != "store" {
			if err := serveCluster(env); err != nil {
				return err
			}
		}
		return setup(env)
	}
	return params
}

var servedAddress = regexp.MustCompile(`serving on (127\.0\.0\.1:[0-9]+)`)

// serveCluster makes a new cluster the source of a script.
func serveCluster(env *testscript.Env) error {
	var log fixture.Buffer
	server := exec.Command("klogfs", "serve", "--create", "--allow-delete", "--listen", "127.0.0.1:0",
		"-c", "log.cleaner.backoff.ms=500", filepath.Join(env.WorkDir, "served"))
	server.Stderr = &log
	if err := server.Start(); err != nil {
		return err
	}
	env.Defer(func() {
		_ = server.Process.Kill() // a script may have left it stopped
		_ = server.Wait()
	})
	env.Setenv("SERVER", fmt.Sprint(server.Process.Pid))
	return fixture.Wait(func() error {
		address := servedAddress.FindStringSubmatch(log.String())
		if address == nil {
			return fmt.Errorf("klogfs serve hasn't started:\n%s", log.String())
		}
		env.Setenv("SOURCE", "kafka://"+address[1])
		return nil
	})
}
