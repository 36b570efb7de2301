package dist

import (
	"debug/elf"
	"debug/macho"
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
//
// Other platforms than linux/amd64, emulators and Podman are left to make soak.
func TestRelease(t *testing.T) {
	fixture.Long(t)
	fixture.Require(t, "make", "bash", "tar", "gzip", "sha256sum")
	platforms := []string{"linux/amd64", "linux/arm64", "darwin/amd64", "darwin/arm64"}
	t.Setenv("SYSTEMS", "")
	t.Setenv("ARCHES", "")
	if !fixture.Soaking() {
		platforms = platforms[:1]
		t.Setenv("SYSTEMS", "linux")
		t.Setenv("ARCHES", "amd64")
	}
	source := copySource(t, platforms...)
	host(t, source, "go tool -modfile=internal/tools/nfpm.mod -n nfpm")
	shell := console.NewShell(t, source, append(os.Environ(), "LC_ALL=C"))
	shell.MustRun(t, console.Load(t, "docs/install.md", "Build the packages")...)
	dist := filepath.Join(source, "dist")

	t.Run("Reproducible", func(t *testing.T) { testReproducible(t, dist) })
	t.Run("Static", func(t *testing.T) { testStatic(t, dist, "amd64", elf.EM_X86_64) })
	t.Run("ARM64", func(t *testing.T) { testARM64(t, dist) })
	t.Run("Darwin", func(t *testing.T) { testDarwin(t, dist) })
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

// copySource returns a copy of the project, without what was built. It compiles the packages for some platforms, because
// a first build can take longer than a command of the documentation may.
func copySource(t *testing.T, platforms ...string) string {
	// The make that runs the tests would pass its variables on, and make the new one print its directory.
	t.Setenv("MAKEFLAGS", "")
	t.Setenv("MAKELEVEL", "0")
	t.Setenv("VERSION", "")
	source := t.TempDir()
	host(t, fixture.Root(t), `tar -c --exclude=./.git --exclude=./bin --exclude=./dist --exclude=testdata . | tar -xm -C "$0"`, source)
	for _, platform := range platforms {
		host(t, source, `GOGC=400 CGO_ENABLED=0 GOOS=${0%/*} GOARCH=${0#*/} go build -tags urfave_cli_no_docs -trimpath ./internal/cli`, platform)
	}
	return source
}

// testReproducible builds again: later, from another directory, and with other settings.
func testReproducible(t *testing.T, dist string) {
	fixture.Soak(t)
	again := t.TempDir()
	host(t, fixture.Root(t), `umask 077; VERSION=$("$1/../internal/dist/version.sh") # the copy has no repository
		export VERSION; TZ=Asia/Tokyo GOAMD64=v3 GOFLAGS=-race internal/dist/dist.sh "$0"`, again, dist)
	host(t, dist, `diff -r . "$0"`, again)
}

func testStatic(t *testing.T, dist, arch string, machine elf.Machine) {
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

func testARM64(t *testing.T, dist string) {
	fixture.Soak(t)
	testStatic(t, dist, "arm64", elf.EM_AARCH64)
	fixture.Require(t, "/dev/fuse", "root", "qemu-aarch64-static")
	host(t, t.TempDir(), `qemu-aarch64-static "$0"/klogfs-*-linux-arm64 mount --create data mnt & trap 'kill $!; wait $!' EXIT
		until [ -e mnt/README ]; do kill -0 $!; sleep 0.05; done
		mkdir mnt/t-0; seq 1000 > mnt/t-0/write; seq 1000 | cmp - mnt/t-0/values`, dist)
}

// testDarwin checks what can be checked without a Mac. The archives have no files for systemd or mount(8).
func testDarwin(t *testing.T, dist string) {
	fixture.Soak(t)
	for arch, cpu := range map[string]macho.Cpu{"amd64": macho.CpuAmd64, "arm64": macho.CpuArm64} {
		name := host(t, dist, `ls klogfs-*-darwin-$0`, arch)
		f, err := macho.Open(filepath.Join(dist, name))
		if err != nil {
			t.Fatal(err)
		}
		if f.Cpu != cpu || f.Type != macho.TypeExec {
			t.Errorf("%s is a file of type %v for %v", name, f.Type, f.Cpu)
		}
		if err := f.Close(); err != nil {
			t.Error(err)
		}
		dir := t.TempDir()
		host(t, dir, `tar -xf "$0.tar.gz" --strip-components 1; cmp "$0" bin/klogfs
			ls share/man/man1/klogfs-cat.1.gz share/zsh/site-functions/_klogfs share/doc/klogfs/LICENSE.third-party.gz
			find . -name systemd -o -name etc -o -name '*.conf' -o -name '*mount.*klogfs*' | diff /dev/null -`, filepath.Join(dist, name))
		checkManual(t, dir)
	}
}

// checkManual checks that the manual below a prefix is complete, and that its links work, except for those to Go code.
func checkManual(t *testing.T, prefix string) {
	t.Helper()
	host(t, filepath.Join(prefix, "share/doc/klogfs"), `for name in README.md CHANGELOG.md docs; do diff -r -x '.*' -x '*~' "$0/$name" $name; done
		for page in README.md CHANGELOG.md docs/*.md docs/*/*.md; do
			for link in $(grep -oP '\]\(\K[\w./-]+(?=[#)])' $page | grep -v '\.go$'); do ls -d "$(dirname $page)/$link" > /dev/null; done
		done`, fixture.Root(t))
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
