package restore_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/backup/restore"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore/layout"
)

// TestSchemasTopicFitsRegistry: the restored topic has one partition and is only compacted, whatever the backup says.
func TestSchemasTopicFitsRegistry(t *testing.T) {
	t.Parallel()
	b := newSource(t, "_schemas-0", "_schemas-1")
	key, value := payAs1.record("")
	b.record("_schemas-0", 1, noProducer, key, value)
	backup, s := b.closed(), newServer(t)
	o := s.restore(backup, attempt{})
	o.warnsOnly("setting cleanup.policy to compact in _schemas", "leaving out the empty partitions of _schemas")
	plan := o.RunningReport.Topics[0]
	if plan.Partitions != 1 || plan.First["cleanup.policy"] != "compact" || !strings.Contains(s.config("_schemas"), "cleanup.policy:compact ") {
		t.Errorf("got %+v and %s", plan, s.config("_schemas"))
	}
	run(t, backup, restore.Options{}).says("setting cleanup.policy to compact", "_schemas has 2 partitions")
}

// TestSchemasTopicExists has what the cluster's topic can be.
func TestSchemasTopicExists(t *testing.T) {
	t.Parallel()
	backup, appending := payments(t, payAs1, registration{subject: "gone-value"}).closed(), attempt{}
	appending.running.Append = true
	t.Run("its registry has started", func(t *testing.T) {
		s := newServer(t)
		appendRecord(t, register(t, s.store, "_schemas"), 1, []byte(noopKey), nil)
		s.restore(backup, attempt{}).warnsOnly()
		if len(s.records("_schemas-0")) != 3 {
			t.Error(s.records("_schemas-0"))
		}
	})
	t.Run("it is compacted before it gets records", func(t *testing.T) {
		s := newServer(t)
		teststore.NewTopic(t, s.store, "_schemas", nil)
		s.interruptAttempt(backup, attempt{})
		if !strings.Contains(s.config("_schemas"), "cleanup.policy:compact ") {
			t.Error(s.config("_schemas"))
		}
		s.restore(backup, attempt{}).warnsOnly()
	})
	t.Run("policy", func(t *testing.T) {
		s := newServer(t)
		teststore.NewTopic(t, s.store, "_schemas", map[string]string{"cleanup.policy": "compact,delete"})
		s.refuses(backup, appending, "--topic _schemas --config cleanup.policy=compact")
	})
	t.Run("partitions", func(t *testing.T) {
		s := newServer(t)
		register(t, s.store, "_schemas")
		s.must(s.store.AddPartition(teststore.ParsePartition(t, "_schemas-1")))
		s.refuses(backup, attempt{}, "has 2 partitions, but a schema registry needs exactly one")
	})
	for _, own := range []registration{stockAs1, payAs2, {"gone-value", 9, stockSchema}} {
		t.Run("replaces "+own.subject, func(t *testing.T) {
			serverWith(t, own).refuses(backup, appending, fmt.Sprintf("own records may use: ID %d of %q", own.id, own.subject))
		})
	}
	t.Run("has other IDs", func(t *testing.T) {
		serverWith(t, registration{"stock-value", 7, stockSchema}).restore(backup, appending).warnsOnly("the backup's values come last")
	})
}

// TestRegistryStartsBeforeCatchUp: what a registry writes when it starts is no reason to refuse, but a schema is.
func TestRegistryStartsBeforeCatchUp(t *testing.T) {
	t.Parallel()
	b, s := payments(t, payAs1), newServer(t)
	s.restore(b.dir, attempt{})
	target, _ := s.store.Partition(teststore.ParsePartition(t, "_schemas-0"))
	for id := 2; id <= 3; id++ {
		appendRecord(t, target, 1, []byte(noopKey), nil)
		s.restore(b.dir, catchingUp).warnsOnly()
		appendRecord(t, target, 1, []byte(noopKey), nil)
		key, value := registration{fmt.Sprint("s", id), id, stockSchema}.record("")
		b.record("_schemas-0", 200, noProducer, key, value)
		s.restore(b.dir, catchingUp).warnsOnly()
	}
	if got := s.records("_schemas-0"); len(got) != 7 {
		t.Error(got)
	}
	b.record("pay-0", 200, noProducer, nil, []byte("text"))
	s.interruptCatchUp(b.dir)
	appendRecord(t, target, 1, []byte(noopKey), nil)
	s.restore(b.dir, catchingUp).warnsOnly()
	key, value := registration{"own", 4, stockSchema}.record("")
	appendRecord(t, target, 1, key, value)
	appendRecord(t, target, 1, []byte(noopKey), nil)
	s.refuses(b.dir, catchingUp, "somebody else has written to _schemas-0")
}

// TestRedpandasSequences: the warning counts the records that were at their "seq", and no longer are.
func TestRedpandasSequences(t *testing.T) {
	t.Parallel()
	b := newSource(t)
	p := register(t, b.Store, "_schemas")
	for offset, sequence := range []int{0, 0, 2} { // the second writer has lost a race
		key, value := registration{fmt.Sprint("s", offset), offset + 1, paySchema}.record(fmt.Sprintf(`,"seq":%d`, sequence))
		appendRecord(t, p, 1, key, value)
	}
	newServer(t).restore(b.dir, attempt{}).warnsOnly()
	resumed := newServer(t)
	resumed.interrupt(b.dir)
	resumed.restore(b.dir, attempt{}).warnsOnly()
	started := newServer(t)
	appendRecord(t, register(t, started.store, "_schemas"), 1, []byte(noopKey), nil)
	started.restore(b.dir, attempt{}).warnsOnly("will skip 2 of the records of _schemas")
	b.value("_schemas-0", 1, 7, "this leaves a gap")
	b.marker("_schemas-0", 1, 7, batch.ControlAbort)
	key, value := registration{"s5", 6, paySchema}.record(`,"seq":5`)
	appendRecord(t, p, 1, key, value)
	newServer(t).restore(b.closed(), attempt{}).warnsOnly("will skip 1 of the records of _schemas")
}

func since(timestamp int64) attempt {
	return attempt{running: restore.RunningOptions{Since: &timestamp}}
}

// TestSinceKeepsSchemas: a cluster without schemas gets all, also if the restore is interrupted.
func TestSinceKeepsSchemas(t *testing.T) {
	t.Parallel()
	b := payments(t, payAs1)
	appendRecord(t, teststore.NewTopic(t, b.Store, "kafkasql-journal", nil), 1, nil, []byte("schema"))
	backup, s := b.closed(), newServer(t)
	s.restore(backup, since(50)).warnsOnly("restoring _schemas, kafkasql-journal from the start")
	resumed := newServer(t)
	resumed.interruptAttempt(backup, since(50))
	resumed.restore(backup, since(50)).warnsOnly()
	for _, s := range []*server{s, resumed} {
		if len(s.records("_schemas-0")) != 1 || len(s.records("kafkasql-journal-0")) != 1 {
			t.Error(s.records("_schemas-0"), s.records("kafkasql-journal-0"))
		}
	}
	used, a := serverWith(t, registration{"stock-value", 7, stockSchema}), since(50)
	appendRecord(t, teststore.NewTopic(t, used.store, "kafkasql-journal", nil), 1, nil, []byte("own"))
	a.running.Append = true
	used.restore(backup, a).says("older schemas in kafkasql-journal", "in the compacted _schemas", "ID 1 in the values of pay: restore _schemas with a command")
}

// TestUntilCutsSchemas: a record can be older than the record of its schema.
func TestUntilCutsSchemas(t *testing.T) {
	t.Parallel()
	b := payments(t, payAs2)
	key, value := registration{"pay-late", 1, paySchema}.record("")
	b.record("_schemas-0", 200, noProducer, key, value)
	a := attempt{Options: restore.Options{Until: new(int64(150))}}
	newServer(t).restore(b.closed(), a).says("ID 1 in the values of pay: restore _schemas with a command of its own, without --since and --until")
}

// TestSinceNamesCompactedTopics: only a key whose last value is left out counts.
func TestSinceNamesCompactedTopics(t *testing.T) {
	t.Parallel()
	b := newSource(t, "events-0")
	b.value("events-0", 1, noProducer, "tea")
	for _, topic := range []string{"lost", "replaced", "deleted", "aborted", "new"} {
		teststore.NewTopic(t, b.Store, topic, map[string]string{"cleanup.policy": "compact"})
	}
	b.value("lost-0", 1, noProducer, "tea")
	b.value("replaced-0", 1, noProducer, "milk")
	b.value("deleted-0", 1, noProducer, "tea")
	b.record("deleted-0", 2, noProducer, []byte("tea"), nil)
	b.value("aborted-0", 1, 7, "tea")
	for _, topic := range []string{"lost", "replaced", "deleted", "aborted", "new"} {
		b.value(topic+"-0", 100, noProducer, "milk")
	}
	newServer(t).restore(b.closed(), since(50)).warnsOnly("no newer record in the compacted lost: ")
}

// TestDisksWithoutSchemas: only topics with IDs need the schemas that were left out.
func TestDisksWithoutSchemas(t *testing.T) {
	t.Parallel()
	b := payments(t, payAs1)
	appendRecord(t, teststore.NewTopic(t, b.Store, "plain", nil), 1, nil, []byte("text"))
	var opts restore.Options
	opts.Topics.Exclude = []string{"_schemas"}
	run(t, b.closed(), opts).says("records of pay seem to have schema IDs, and the new cluster lacks their schemas")
}

// TestDisksWithLostSchemas: a new registry would give the IDs of the records to other schemas.
func TestDisksWithLostSchemas(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		registered []registration
		saved      string
		want       string
	}{
		"whole":           {[]registration{payAs1}, `{"version":1,"highestId":1}`, ""},
		"deleted topic":   {nil, `{"version":1,"highestId":1}`, "lost schemas with IDs up to 1,"},
		"lost end":        {[]registration{payAs1}, `{"version":1,"highestId":2}`, "lost schemas with IDs up to 2,"},
		"unknown highest": {[]registration{payAs1}, `{`, "can't tell whether the backup has lost schemas"},
	} {
		t.Run(name, func(t *testing.T) {
			backup := payments(t, test.registered...).closed()
			if test.saved != "" {
				fixture.WriteFile(t, filepath.Join(backup, layout.SchemaIDsFile), []byte(test.saved))
			}
			for _, dryRun := range []bool{true, false} {
				r := try(t, backup, restore.Options{DryRun: dryRun, SkipDamage: test.saved == "{"})
				r.says(test.want)
				if r.err != nil || test.want == "" && strings.Contains(r.messages, "schemas") {
					t.Errorf("%v: %s", r.err, r.messages)
				}
			}
		})
	}
}
