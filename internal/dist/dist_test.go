package dist

import (
	"debug/elf"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"klogfs/internal/test/console"
	"klogfs/internal/test/fixture"
)

// TestRelease builds the packages as docs/install.md says, and tries them. mount -t fuse.klogfs and /etc/fstab mount like
// --daemon --syslog --wait-for-lock, and report success only with -v. Their exit code is 1 for a wrong option, and 32 for
// other errors. --syslog logs to /dev/log with the severity of each message; if nothing listens there, klogfs says so and
// mounts anyway. umount(8) may return before the store is closed, but systemd waits for that.
func TestRelease(t *testing.T) {
	fixture.Long(t)
	fixture.Require(t, "make", "bash", "tar", "gzip", "sha256sum")
	source := copySource(t, "amd64", "arm64")
	host(t, source, "go tool -modfile=internal/tools/nfpm.mod -n nfpm")
	shell := console.NewShell(t, source, append(os.Environ(), "LC_ALL=C"))
	shell.MustRun(t, console.Load(t, "docs/install.md", "Build the packages")...)
	dist := filepath.Join(source, "dist")

	t.Run("Reproducible", func(t *testing.T) { testReproducible(t, dist) })
	t.Run("Static", func(t *testing.T) { testStatic(t, dist) })
	t.Run("Lintian", func(t *testing.T) {
		fixture.Require(t, "lintian")
		host(t, dist, "lintian --fail-on error,warning *.deb")
	})
	t.Run("Debian", func(t *testing.T) { testDebian(t, dist) })
	t.Run("RPMAndArchive", func(t *testing.T) { testRPMAndArchive(t, dist) })
	t.Run("Reboot", func(t *testing.T) { testReboot(t, dist) })
	t.Run("Compose", func(t *testing.T) { testCompose(t, dist) })
	t.Run("Cluster", func(t *testing.T) {
		broker := startBroker(t)
		t.Run("Services", func(t *testing.T) { testClusterServices(t, dist, broker.In(t)) })
		t.Run("Containers", func(t *testing.T) { testContainers(t, source, broker.In(t)) })
	})
}

// copySource returns a copy of the project, without what was built. It compiles the packages for some processors, because
// a first build can take longer than a command of the documentation may.
func copySource(t *testing.T, arches ...string) string {
	// The make that runs the tests would pass its variables on, and make the new one print its directory.
	t.Setenv("MAKEFLAGS", "")
	t.Setenv("MAKELEVEL", "0")
	source := t.TempDir()
	host(t, fixture.Root(t), `tar -c --exclude=./.git --exclude=./bin --exclude=./dist --exclude=testdata . | tar -xm -C "$0"`, source)
	for _, arch := range arches {
		host(t, source, `CGO_ENABLED=0 GOARCH=$0 go build -trimpath ./internal/cli`, arch)
	}
	return source
}

// testReproducible builds again: later, from another directory, and with other settings.
func testReproducible(t *testing.T, dist string) {
	fixture.Soak(t)
	again := t.TempDir()
	host(t, fixture.Root(t), `umask 077; TZ=Asia/Tokyo GOAMD64=v3 GOFLAGS=-race internal/dist/dist.sh "$0"`, again)
	host(t, dist, `diff -r . "$0"`, again)
}

func testStatic(t *testing.T, dist string) {
	for arch, machine := range map[string]elf.Machine{"amd64": elf.EM_X86_64, "arm64": elf.EM_AARCH64} {
		names, _ := filepath.Glob(filepath.Join(dist, "klogfs-*-linux-"+arch))
		if len(names) != 1 {
			t.Fatalf("binaries for %s: %q", arch, names)
		}
		f, err := elf.Open(names[0])
		if err != nil {
			t.Fatal(err)
		}
		if f.Machine != machine || f.Section(".interp") != nil || f.Section(".dynamic") != nil {
			t.Errorf("%s is for %v, or is not static", names[0], f.Machine)
		}
		if err := f.Close(); err != nil {
			t.Error(err)
		}
	}
	t.Run("RunARM64", func(t *testing.T) {
		fixture.Require(t, "/dev/fuse", "root", "qemu-aarch64-static")
		host(t, t.TempDir(), `qemu-aarch64-static "$0"/klogfs-*-arm64 mount data mnt & trap 'kill $!; wait $!' EXIT
			until [ -e mnt/README ]; do kill -0 $!; sleep 0.05; done
			mkdir mnt/t-0; seq 1000 > mnt/t-0/write; seq 1000 | cmp - mnt/t-0/values`, dist)
	})
}

// requireAMD64 is for tests that run the commands of the documentation, which name files for amd64.
func requireAMD64(t *testing.T) {
	if runtime.GOARCH != "amd64" {
		fixture.Missing(t, "amd64", "this machine is "+runtime.GOARCH)
	}
}

// host runs a bash script on this machine, and returns its output. The script's arguments begin with $0.
func host(t *testing.T, dir, script string, args ...string) string {
	t.Helper()
	cmd := exec.Command("bash", append([]string{"-euo", "pipefail", "-c", script}, args...)...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s\n%v\n%s", script, err, out)
	}
	return strings.TrimSpace(string(out))
}
