package restore_test

import (
	"os/exec"
	"strings"
	"testing"

	"klogfs/internal/backup/restore"
)

// A cluster that refuses an empty cleanup.policy gets settings that also keep all records.
func TestEmptyPolicyRefused(t *testing.T) {
	t.Parallel()
	backup := counted(t, 3, map[string]string{"cleanup.policy": "", "retention.ms": "1000"}).closed()
	s := newServer(t)
	strict := &hosted{server: s, allows: func(key, _, value string) bool { return key != "cleanup.policy" || value != "" }}
	r := s.restore(backup, via(strict))
	r.says("refuses an empty cleanup.policy")
	s.hasConfig("a", "[cleanup.policy:delete retention.bytes:-1 retention.ms:-1]")
	s.has("a-0", "1 2 3")
	if r.RunningReport.RetentionFile != "" {
		t.Error("a script turns retention on")
	}
}

// The script gives kafka-topics.sh no empty value, and changes only a topic that it has created.
func TestCreateScriptWithEmptyPolicy(t *testing.T) {
	t.Parallel()
	backup := counted(t, 3, map[string]string{"cleanup.policy": "", "retention.ms": "1000"}).closed()
	script, err := restore.CreateScript(t.Context(), restore.Options{Backup: []string{backup}, Warn: func(string) {}})
	if err != nil {
		t.Fatal(err)
	}
	const create = "--config cleanup.policy=delete --config retention.bytes=-1 --config retention.ms=-1\n"
	const alter = "--alter --topic a --add-config cleanup.policy=[],retention.ms=1000 --delete-config retention.bytes\n"
	for answer, want := range map[string]string{"Created topic a.": create + alter, "": create} {
		tools := `kafka-topics.sh() { echo "$0" "$@"; }; kafka-configs.sh() { echo "$@"; }` + "\n"
		out, err := exec.CommandContext(t.Context(), "bash", "-c", tools+script, answer).CombinedOutput()
		if err != nil || !strings.HasSuffix(string(out), want) {
			t.Errorf("got %q and %v, want the end %q", out, err, want)
		}
	}
}
