package kafkatest

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

// ApicurioVersion is a release of Apicurio Registry whose server is on Maven Central.
const ApicurioVersion = "2.3.1.Final"

// StartApicurio starts an Apicurio Registry that keeps its schemas in memory, and returns its URL.
func StartApicurio(tb testing.TB) string {
	tb.Helper()
	fixture.Long(tb)
	fixture.Require(tb, "java", "mvn", "tar")
	const name = "apicurio-registry-app-" + ApicurioVersion
	dir, err := os.UserCacheDir()
	if dir = filepath.Join(dir, "klogfs-test", name); err == nil {
		err = download(dir, name+"-runner.jar", func(ctx context.Context, target string) error {
			work := filepath.Dir(target)
			out, stderr, err := run(ctx, "mvn", "-B", "-q", "dependency:copy", "-DoutputDirectory="+work,
				"-Dartifact=io.apicurio:apicurio-registry-app:"+ApicurioVersion+":tar.gz:all")
			if err == nil {
				out, stderr, err = run(ctx, "tar", "-xf", filepath.Join(work, name+"-all.tar.gz"), "--one-top-level="+filepath.Base(target), "-C", work)
			}
			if err != nil {
				return fmt.Errorf("download Apicurio Registry: %w\n%s%s", err, tail(out), tail(stderr))
			}
			return nil
		})
	}
	if err != nil {
		fixture.Missing(tb, "kafka", err.Error())
	}
	addr := ReserveAddr(tb)
	host, port, _ := strings.Cut(addr, ":")
	cmd := exec.Command("java", "-XX:TieredStopAtLevel=1", "-Xmx400m", "-Djava.io.tmpdir="+tb.TempDir(),
		"-Dquarkus.http.host="+host, "-Dquarkus.http.port="+port, "-jar", filepath.Join(dir, name+"-runner.jar"))
	cmd.Dir = tb.TempDir()
	startServer(tb, cmd)
	fixture.Until(tb, func() error {
		response, err := http.Get("http://" + addr + "/apis/registry/v2/search/artifacts")
		if err != nil {
			return err
		}
		if err := response.Body.Close(); err != nil || response.StatusCode == http.StatusOK {
			return err
		}
		return fmt.Errorf("the registry answers %s", response.Status)
	})
	return "http://" + addr
}

// startServer starts a program that is killed at the end of the test.
func startServer(tb testing.TB, cmd *exec.Cmd) {
	tb.Helper()
	cmd.SysProcAttr = killedWithParent()
	if err := cmd.Start(); err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have exited
		_ = cmd.Wait()         // it was killed
	})
}
