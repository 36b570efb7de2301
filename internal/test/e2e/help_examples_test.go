package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/urfave/cli/v2"

	klogfs "klogfs/internal/cli"
	"klogfs/internal/test/console"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
	"klogfs/internal/test/s3test"
)

// exampleFiles writes what the examples name. The cluster, the mount and the broker's directory have copies of the store data.
const exampleFiles = `set -e
printf '%s\n' '{"id":1,"qty":2,"item":"tea"}' '{"id":2,"qty":5,"item":"milk"}' > orders.jsonl
echo client.id=examples > client.properties
printf 'test:\n\tklogfs topic list kafka://$$KAFKA_BOOTSTRAP_SERVERS\n' > Makefile
echo '{"version":1,"partitions":[{"topic":"orders","partition":0,"offset":1}]}' > offsets.json
mkdir mnt backup srv
klogfs mount --create --daemon -c offsets.topic.num.partitions=1 data mnt
klogfs topic create mnt --topic orders --partitions 3
klogfs topic create mnt --topic logs
klogfs topic create mnt --topic state --config cleanup.policy=compact
for key in c0 c2 c1; do sed "s/^/$key:/" orders.jsonl | klogfs produce -K : mnt orders; done  # one for each partition
printf '%s\n' 'started' 'ERROR: an error' | klogfs produce mnt logs
printf '%s\n' c1:old c1:new | klogfs produce -K : mnt state
klogfs groups mnt --reset-offsets --group billing --topic orders --to-offset 1 --execute
klogfs umount mnt
for copy in cluster mounted broker; do cp -a data $copy; done
rm broker/klogfs.json`

// exampleNeeds has the command that provides each thing that an example may name.
var exampleNeeds = []struct{ pattern, command string }{
	{`broker:9092|/backup/kafka|s3://`, "klogfs serve --daemon --pid-file cluster.pid --allow-delete --listen broker:9092 cluster"},
	{`new:9092`, "klogfs serve --daemon --pid-file new.pid --create --listen new:9092 new"},
	{`klogfs health`, "klogfs serve --daemon --pid-file health.pid data"},
	{`^(?:[^k]|klogfs [^m]).*/mnt/log`, "klogfs mount --daemon --allow-delete mounted /mnt/log"},
	{`/backup/kafka`, "klogfs mirror --once kafka://broker:9092 /backup/kafka"},
	{`^klogfs (?:[^m]|mount).*s3://backups/prod`, "klogfs mirror --once kafka://broker:9092 s3://backups/prod"},
}

// exampleSite is a new directory in which an example runs as it is written, but for its addresses and absolute paths.
type exampleSite struct {
	t       *testing.T
	dir     string
	env     []string
	replace *strings.Replacer
}

func newExampleSite(t *testing.T, files, example string) *exampleSite {
	dir := filepath.Join(t.TempDir(), "site")
	mustRun(t, files, "cp -a . "+dir)
	bucket := s3test.Start(t)
	listen := kafkatest.ReserveAddr(t)
	s := &exampleSite{t: t, dir: dir}
	s.env = slices.Concat(os.Environ(), bucket.Env(), []string{"HOME=" + dir, "XDG_STATE_HOME=", "XDG_CACHE_HOME="})
	if !strings.Contains(example, "--temporary") {
		s.env = append(s.env, "KLOGFS_LISTEN="+listen)
	}
	s.replace = strings.NewReplacer(
		"broker:9092", kafkatest.ReserveAddr(t),
		"new:9092", kafkatest.ReserveAddr(t),
		"127.0.0.1:9092", listen,
		"s3://backups/", bucket.Address(""),
		"/var/lib/kafka/data", dir+"/broker",
		"/mnt/", dir+"/mnt/",
		"/backup/", dir+"/backup/",
		"/srv/", dir+"/srv/",
	)
	t.Cleanup(s.stop)
	for _, need := range exampleNeeds {
		if regexp.MustCompile(need.pattern).MatchString(example) {
			s.run(need.command)
		}
	}
	return s
}

func (s *exampleSite) command(line string) (*exec.Cmd, *fixture.Buffer) {
	out := new(fixture.Buffer)
	cmd := exec.Command("bash", "-o", "pipefail", "-c", s.replace.Replace(line))
	cmd.Dir = s.dir
	cmd.Env = s.env
	cmd.Stdout = out
	cmd.Stderr = out
	return cmd, out
}

func (s *exampleSite) run(line string) string {
	s.t.Helper()
	cmd, out := s.command(line)
	if err := cmd.Run(); err != nil {
		s.t.Fatalf("%s: %v\n%s", line, err, out)
	}
	return out.String()
}

// stop ends the mounts and servers in the background.
func (s *exampleSite) stop() {
	for _, mount := range mountsUnder(s.dir) {
		mustRun(s.t, "", "klogfs umount "+mount)
	}
	s.run(`shopt -s nullglob; for file in *.pid; do kill "$(cat "$file")"; done`)
	fixture.Eventually(s.t, func() bool { return s.run("shopt -s nullglob; echo *.pid") == "\n" })
}

var (
	endlessExample = regexp.MustCompile(`^klogfs (mount|serve|mirror .*kafka://|top |follow|(cat|consume) .*(--follow|-f)\b)`)
	endingFlag     = regexp.MustCompile(` (--daemon|--once|--until|-n|--count)( |$)|^klogfs (mount|serve) .* -- `)
	// workingExample matches what an endless example prints once it does its job.
	workingExample = regexp.MustCompile(`mounted on|serving on|caught up|tea|orders +\S`)
)

// runUntilItWorks runs an example that only Ctrl-C ends. Meanwhile it produces records, for which the example may wait.
func (s *exampleSite) runUntilItWorks(line string) {
	cmd, out := s.command("trap : INT; " + line) // with a trap, bash waits for the commands, and passes on their exit code
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	follows := strings.Contains(line, "follow")
	target := regexp.MustCompile(`/mnt/log|kafka://broker:9092`).FindString(line)
	works := fixture.Wait(func() error {
		if workingExample.MatchString(out.String()) {
			return nil
		}
		if follows && target != "" {
			s.run("klogfs produce -p 0 " + target + " orders orders.jsonl")
		}
		return fmt.Errorf("%s has printed only:\n%s", line, out)
	})
	_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) // if it has ended, its exit code says why
	err := cmd.Wait()
	if works != nil {
		s.t.Fatal(works)
	}
	if err != nil && cmd.ProcessState.ExitCode() != 128+int(syscall.SIGINT) {
		s.t.Errorf("%s: %v\n%s", line, err, out)
	}
}

func writeExampleFiles(t *testing.T) (dir string) {
	require(t, "/dev/fuse", "bash", "make")
	dir = t.TempDir()
	t.Cleanup(func() { detachAll(t, dir) })
	mustRun(t, dir, exampleFiles)
	return dir
}

// helpExamples returns the examples that the help of a command and of all commands below it shows.
func helpExamples(t *testing.T, path string, subcommands []*cli.Command) (examples []string) {
	_, section, _ := strings.Cut(mustRun(t, "", path+" --help"), "\nEXAMPLES:\n")
	section, _, _ = strings.Cut(section, "\n\n")
	for line := range strings.Lines(strings.ReplaceAll(section, "\\\n", "")) {
		examples = append(examples, strings.TrimSpace(line))
	}
	for _, sub := range subcommands {
		if !sub.Hidden {
			examples = append(examples, helpExamples(t, path+" "+sub.Name, sub.Subcommands)...)
		}
	}
	return examples
}

// TestHelpExamples runs each example of --help. It must succeed, or do its job until it is interrupted.
func TestHelpExamples(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	files := writeExampleFiles(t)
	examples := helpExamples(t, "klogfs", klogfs.App().Commands)
	if len(examples) < 3*len(klogfs.App().Commands)-12 {
		t.Fatalf("found only the examples %q", examples)
	}
	for i, example := range examples {
		t.Run(fmt.Sprint(strings.Fields(example)[1], i), func(t *testing.T) {
			t.Parallel()
			if strings.Contains(example, "| jq") {
				require(t, "jq")
			}
			site := newExampleSite(t, files, example)
			if endlessExample.MatchString(example) && !endingFlag.MatchString(example) {
				site.runUntilItWorks(example)
			} else {
				site.run(example)
			}
		})
	}
}

// varying matches the ports, sizes and durations in the README, which differ from run to run.
var varying = regexp.MustCompile(`127\.0\.0\.1:\d+|[\d.]+ \w?B in \S+`)

// TestThreeJobs runs the commands without a mount in README.md.
func TestThreeJobs(t *testing.T) {
	t.Parallel()
	files := writeExampleFiles(t)
	for _, example := range console.Load(t, "README.md", "Three jobs without a mount") {
		example.Want = varying.ReplaceAllString(example.Want, "…")
		site := newExampleSite(t, files, example.Command)
		if err := example.Check(site.run(example.Command), ""); err != nil {
			t.Errorf("%s: %v", example.Command, err)
		}
	}
}
