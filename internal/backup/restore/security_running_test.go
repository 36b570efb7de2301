package restore_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/internal/kafka/cluster"
)

// withACLs returns fields of cluster.json. Each ACL is PERMISSION|USER|OPERATION|TYPE|NAME.
func withACLs(t *testing.T, lines ...string) string {
	acls := []cluster.ACL{}
	for _, line := range lines {
		f := strings.Split(line, "|")
		acls = append(acls, cluster.ACL{
			PermissionType: f[0], Principal: "User:" + f[1], Operation: f[2],
			ResourceType: f[3], ResourceName: f[4], PatternType: "LITERAL", Host: "*",
		})
	}
	text, err := json.Marshal(acls)
	if err != nil {
		t.Fatal(err)
	}
	return `,"groupConfigs":{},"acls":` + string(text)
}

// runAccessScript returns the users of the ACLs that the script adds, in order. The tool fails for one user.
func (o outcome) runAccessScript(failing string) (string, error) {
	tools := o.t.TempDir()
	tool := "#!/bin/sh\nfor last; do :; done\nprintf '%s;' \"${last#*User:}\"\n[ \"${last#*User:}\" != '" + failing + "' ]\n"
	// A shell writes it: another test's child could inherit a descriptor of this process, and keep the file busy.
	const line = `printf %s "$1" > "$0/kafka-acls.sh" && chmod +x "$0/kafka-acls.sh" && PATH=$0:$PATH sh "$2/create-access.sh"`
	out, err := exec.Command("sh", "-c", line, tools, tool, o.journal).Output()
	return string(out), err
}

// The script grants nothing without the denials that restrict it, and closes the cluster last, for its administrators first.
func TestAccessScriptGrantsNoMore(t *testing.T) {
	t.Parallel()
	o := newServer(t).restore(asMirror(t, newSource(t, "a-0").closed(), withACLs(t,
		"ALLOW|viewer|DESCRIBE|CLUSTER|kafka-cluster", "DENY|guest|ALL|CLUSTER|kafka-cluster", "ALLOW|admin|ALTER|CLUSTER|kafka-cluster",
		"ALLOW|*|READ|TOPIC|*", "DENY|eve|READ|TOPIC|a", "ALLOW|trimmed |READ|TOPIC|a", "ALLOW|bob|READ|GROUP|*", "DENY|bob|READ|GROUP| g",
	)), attempt{})
	o.hasItems("acls", "differs the target lacks 8 ACLs")
	o.hasItems("access", "same quotas, SCRAM users, group settings")
	for failing, want := range map[string]string{"": "eve;*;admin;guest;viewer;", "eve": "eve;"} {
		got, err := o.runAccessScript(failing)
		if got != want || err == nil {
			t.Errorf("got %q, %v, want %q and an error", got, err, want)
		}
	}
}

// A restore of some topics lists only their ACLs, and a later round removes a script that has nothing left to do.
func TestAccessOfSomeTopics(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	b := newSource(t, "a-0", "b-0", "c-0", "__consumer_offsets-0")
	b.commit(1, noProducer, "g", "a-0", 0)
	backup := asMirror(t, b.closed(), withACLs(t, "ALLOW|ann|READ|TOPIC|a", "ALLOW|ann|READ|GROUP|g", "ALLOW|bob|READ|TOPIC|b",
		"ALLOW|bob|READ|GROUP|h", "ALLOW|cy|READ|TOPIC|c", "ALLOW|eve|READ|TOPIC|*", "DENY|eve|READ|TOPIC|b"))
	var a attempt
	a.Topics.Include = []string{"a", "c"}
	a.Rename = map[string]string{"c": "d"}
	for _, isDry := range []bool{true, false} {
		a.running.DryRun = isDry
		s.restore(backup, a).hasItems("acls", "lacks 4 ACLs (User:ann, User:eve), and allows everything", "check who may use d")
	}
	a.running.CatchUp = true
	o := s.restore(asMirror(t, backup, withACLs(t)), a)
	o.hasItems("access", "same ACLs")
	if _, err := os.Stat(filepath.Join(o.journal, "create-access.sh")); err == nil {
		t.Error("the script of the first round is left")
	}
}

// What one of the clusters doesn't tell never counts as none, and fails no restore.
func TestUnseenAccess(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	fields := withACLs(t, "ALLOW|ann|READ|TOPIC|a") + `,"outdated":{"quotas":"denied"},"groupConfigs":null`
	o := s.restore(asMirror(t, newSource(t, "a-0").closed(), fields), via(secretive{s}))
	o.hasItems("acls", "unseen whether the target has the backup's 1 ACL")
	o.hasItems("quotas", "unseen the quotas of the old cluster")
	o.hasItems("groupSettings", "an earlier release")
	o.hasItems("access", "same SCRAM users:")
}
