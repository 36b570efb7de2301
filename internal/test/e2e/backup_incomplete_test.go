package e2e

import (
	"testing"

	"klogfs/internal/test/fixture"
)

const (
	// slowRun adds the topic big to a backup, and would take minutes.
	slowRun = `env "${writer[@]}" klogfs mirror --rate 30KB --topic small --topic big $OLD $B`
	// neverHad is the error for the topic big.
	neverHad = "the mirror has never had all of big: run klogfs mirror until it has caught up, or add --accept-loss"
)

// newIncompleteSite returns a site whose backup has all of the topic small, and nothing of big. The backup is a directory
// unless inBucket is set.
func newIncompleteSite(t *testing.T, inBucket bool) *backupSite {
	s := newBackupSite(t)
	if !inBucket {
		s.preamble += "B=backup; unset KLOGFS_KEY_FILE\n"
	}
	s.must(`klogfs topic create $OLD --topic big --partitions 3; klogfs topic create $OLD --topic small
		head -c 6M /dev/urandom | base64 -w 200 | klogfs produce $OLD big; seq 10 | klogfs produce $OLD small
		mirror --once --topic small $OLD $B`)
	return s
}

// awaitFirstRecords waits until the backup has a part of the topic big.
func (s *backupSite) awaitFirstRecords() {
	s.t.Helper()
	s.eventually("test $(klogfs cat --accept-loss --count $B big) -gt 0")
}

// checkIncomplete checks that the commands fail for the topic big of a backup, and only for that topic.
func (s *backupSite) checkIncomplete(backup string) {
	s.t.Helper()
	for _, flags := range []string{"", "--quiet", "--json", "--quick --topic big", "--max-age 1h"} {
		s.exits(4, "klogfs check "+flags+" "+backup, neverHad)
	}
	s.must("klogfs check --topic small " + backup + "; klogfs check --accept-loss " + backup)

	s.exits(2, "klogfs cat "+backup+" big > part 2> errors")
	s.must("test -s part; test $(wc -l < errors) = 1; cat errors", neverHad)
	s.exits(2, "klogfs cat --count -p 2 "+backup+" big", neverHad)
	s.must("klogfs cat --accept-loss " + backup + " big | cmp - part; klogfs cat " + backup + " small | cmp - <(seq 10)")

	s.exits(1, "klogfs restore "+backup+" refused", neverHad+", or leave it out with --exclude")
	s.exits(1, "klogfs restore --topic big --rename big=back "+backup+" $OLD", neverHad)
	s.must(`test ! -e refused; test ! -e old/back-0; rm -rf disk1 disk2
		klogfs restore --exclude big ` + backup + ` disk1; klogfs cat disk1 small | cmp - <(seq 10)
		klogfs restore --accept-loss ` + backup + ` disk2; klogfs cat disk2 big | cmp - part`)
}

// A topic that a killed mirror has never had all of fails in each reader of the backup, and of its copies.
func TestIncompleteBackup(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	require(t, "rsync")
	s := newIncompleteSite(t, false)
	_, stop := s.start(`bash -c 'echo $$ > pid; exec "$@"' - ` + slowRun)
	s.awaitFirstRecords()
	s.must("mkdir mnt lossy; klogfs mount --daemon $B mnt")
	t.Cleanup(func() { s.must("klogfs umount mnt") })
	s.serve("SERVED", "$B")

	// While the mirror runs, a mount and serve show what is there. A command that reads only once doesn't get the rest.
	s.must("cat mnt/big-*/values mnt/topics/big/values > /dev/null; klogfs cat $SERVED big > /dev/null")
	s.exits(2, "klogfs cat --count $B big", neverHad)

	s.must("kill -9 $(cat pid)")
	stop()
	s.checkIncomplete("$B")
	for _, read := range []string{"cat mnt/big-0/values", "cat mnt/topics/big/values", "cat mnt/big-1/follow", "ls mnt/big-0/offset/"} {
		s.must("if "+read+"; then exit 1; fi", "Input/output error")
	}
	s.must("cmp mnt/small-0/values <(seq 10); cat mnt/big-0/status.json mnt/errors", neverHad)
	s.exits(2, "klogfs cat --count mnt big", neverHad)
	s.exits(2, "klogfs cat --count $SERVED big")
	s.must("klogfs cat $SERVED small | cmp - <(seq 10); rsync -a mnt/raw/ copy")
	s.checkIncomplete("copy")

	s.must("klogfs mount --daemon --accept-loss $B lossy")
	t.Cleanup(func() { s.must("klogfs umount lossy") })
	s.serve("LOSSY", "--accept-loss $B")
	s.must(`for source in lossy $LOSSY; do klogfs cat $source big | cmp - part; done; cmp lossy/topics/big/values part`)

	s.must(`mirror --once --topic small --topic big $OLD $B; klogfs check $B
		for source in $B mnt $SERVED; do klogfs cat $source big | cmp - <(klogfs cat $OLD big); done`)
}

// Each state of a bucket tells which topics were incomplete then.
func TestIncompleteBucket(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	s := newIncompleteSite(t, true)
	_, stop := s.start(slowRun)
	s.awaitFirstRecords()
	s.must("sleep 1.1; date +%FT%T.%3NZ -u > running; sleep 1.1")
	s.serve("THEN", "--as-of $(cat running) $B")
	s.exits(2, "klogfs cat --count $THEN big") // the mirror runs, but this state never gets more
	stop()
	s.checkIncomplete("$B")
	s.serve("SERVED", "$B")
	s.exits(2, "klogfs cat --count $SERVED big")

	s.must("mirror --once --topic small --topic big $OLD $B; klogfs check $B; klogfs cat --count $B big")
	s.eventually("klogfs cat --count $SERVED big")
	s.checkIncomplete("--as-of $(cat running) $B")
}

// A topic is incomplete before its copy has begun, and a backup before its mirror knows the topics.
func TestBackupNotBegun(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	require(t, "jq")
	s := newIncompleteSite(t, false)
	s.must(`mkdir empty; jq 'del(.incomplete)' $B/mirror.json > empty/mirror.json
		jq '.incomplete = ["big"]' $B/mirror.json > changed; mv changed $B/mirror.json`)
	s.exits(4, "klogfs check --quiet empty", "has never had all of any topic")
	s.exits(4, "klogfs check --topic big $B", neverHad)
	s.exits(2, "klogfs cat $B '*'", "(?m)^10$", neverHad)
	s.exits(2, "klogfs cat --tail 1 $B big", neverHad)
	s.exits(1, "klogfs restore --topic big $B disk", neverHad)
	s.must("klogfs cat $B small; klogfs groups --list $B")

	// Without all commits, a group may seem to have none.
	s.must(`jq '.incomplete = ["__consumer_offsets"]' $B/mirror.json > changed; mv changed $B/mirror.json`)
	s.exits(1, "klogfs groups --list $B", "never had all of __consumer_offsets")
	s.exits(2, "klogfs cat --group g $B small", "never had all of __consumer_offsets")
	s.exits(1, "klogfs restore --topic small $B disk", "never had all of __consumer_offsets")
	s.serve("SERVED", "$B")
	s.exits(2, "klogfs cat --group g --timeout 2s $SERVED small")
	s.must("klogfs groups --list --accept-loss $B; klogfs cat $SERVED small; klogfs restore --exclude __consumer_offsets $B disk")
}

// A single run that has missed records finishes its work, and exits with 4. Kafka Streams purges its repartition topics routinely.
func TestSingleRunHasMissedRecords(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	for _, target := range []string{"backup", "$B"} {
		s := newBackupSite(t)
		s.preamble += `overtake() {
			seq 10 | klogfs produce $OLD $1
			echo '{"partitions": [{"topic": "'$1'", "partition": 0, "offset": 7}]}' > deletion.json
			klogfs delete-records $OLD --offset-json-file deletion.json
		}
		`
		if target == "backup" {
			s.preamble += "unset KLOGFS_KEY_FILE\n"
		}
		once := "mirror --once --json $OLD " + target
		s.must("for topic in orders app-repartition; do klogfs topic create $OLD --topic $topic; done; " + once)
		s.must("overtake app-repartition; "+once, `"missedOffsets":7`)
		s.exits(4, "overtake orders; "+once, `"missedOffsets":7`, "the cluster has deleted records of orders before they were copied")
		s.must("klogfs cat " + target + " orders | cmp - <(seq 8 10); " + once)
	}
}
