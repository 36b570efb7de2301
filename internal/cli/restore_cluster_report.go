package cli

import (
	"cmp"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v2"

	"klogfs/internal/backup/restore"
	"klogfs/internal/backup/restore/replay"
	"klogfs/internal/base/usertext"
)

// printRound says what a restore into a running cluster has sent, or would send.
func printRound(c *cli.Context, r *restore.RunningReport, journal *replay.Journal, took time.Duration) (err error) {
	stderr := progressLineOf(c)
	if !c.Bool("dry-run") {
		printReplayed(stderr, r, journal.Until, clusterArguments(c), took)
		return nil
	}
	if r.Move != nil {
		printMove(stderr, r)
	}
	if !c.Bool("json") {
		err = printRestorePlan(c.App.Writer, r.Report)
	}
	printIfNothingToSend(stderr, r.Report)
	if r.Move == nil {
		printTimes(stderr, &r.Backup)
	}
	printAtUntil(stderr, &r.Backup, journal.Until, "")
	return err
}

// replacesCluster reports whether a restore has sent all topics of a mirror to another cluster than the mirror's.
func replacesCluster(opts *restore.Options, r *restore.RunningReport, journal *replay.Journal) bool {
	isOther := r.Backup.OldClusterID != "" && r.Backup.OldClusterID != journal.ClusterID
	return isOther && r.Move == nil && len(opts.Topics.Include) == 0
}

// noteEarlierTimes says if --since or --until means another time than now, because a restore keeps the times of its first run.
func noteEarlierTimes(c *cli.Context, journal *replay.Journal, since, until *int64) {
	noteTime := func(flag string, now, first *int64) {
		if now != nil && first != nil && *now != *first {
			note(c, "--%s %s is taken as %s, as when this restore began", flag, c.String(flag), zonedTime(*first))
		}
	}
	noteTime("since", since, journal.Since)
	noteTime("until", until, journal.Until)
}

func printIfNothingToSend(w io.Writer, r *replay.Report) {
	if !slices.ContainsFunc(r.Topics, func(t replay.TopicReport) bool { return t.Records > 0 }) {
		printLine(w, "klogfs: there are no new records to send")
	}
}

// topicAction returns create, append or fill.
func topicAction(t *replay.TopicReport) string {
	switch {
	case t.Create:
		return "create"
	case t.Append || t.Again:
		return "append"
	}
	return "fill"
}

// printRestorePlan prints what a restore into a cluster would do.
func printRestorePlan(w io.Writer, r *replay.Report) error {
	var out strings.Builder
	for _, t := range r.Topics {
		action := topicAction(&t)
		if action == "append" {
			action = "append to"
		}
		replicas := usertext.Count(int(t.Replicas), "replica", "replicas")
		if t.Replicas < 0 {
			replicas = "the default number of replicas"
		}
		printLine(&out, "%s topic %s: %s, %s, %s, %s", action, renamedTopic(t.Name, t.OldName),
			usertext.Count(t.Partitions, "partition", "partitions"), replicas,
			usertext.Count(t.Records, "record", "records"), humanize.Bytes(uint64(t.Bytes)))
		if t.Restored > 0 {
			printLine(&out, "  restored so far: at least %s", usertext.Count(t.Restored, "record", "records"))
		}
		first := map[string]*string{}
		for key, value := range t.First {
			first[key] = &value
		}
		printChanges(&out, "at first", first)
		printChanges(&out, "when verified", t.Final)
		printChanges(&out, "left to you", t.Retention)
	}
	for _, group := range r.Groups {
		printLine(&out, "commit the offsets of group %s", usertext.ShellWord(group))
	}
	for _, group := range slices.Sorted(maps.Keys(r.Left)) {
		printLine(&out, "leave group %s alone: %v", usertext.ShellWord(group), r.Left[group])
	}
	_, err := io.WriteString(w, out.String())
	return err
}

// printChanges prints a line with some changes of a configuration, if there are any.
func printChanges(w io.Writer, when string, changes map[string]*string) {
	var words []string
	for _, key := range slices.Sorted(maps.Keys(changes)) {
		words = append(words, key+"="+*cmp.Or(changes[key], new("(default)")))
	}
	if len(words) > 0 {
		printLine(w, "  %s: %s", when, strings.Join(words, " "))
	}
}

// printReplayed says what was restored into a cluster, and what is left to do. arguments are those that name the cluster.
func printReplayed(w io.Writer, r *restore.RunningReport, until *int64, arguments string, took time.Duration) {
	var partitions, records, bytes int64
	for _, t := range r.Topics {
		partitions, records, bytes = partitions+int64(t.Partitions), records+t.Restored, bytes+t.Bytes
	}
	printLine(w, "klogfs: restored %s, %s and %s, and verified %s, %s, in %v", usertext.Count(len(r.Topics), "topic", "topics"),
		usertext.Count(partitions, "partition", "partitions"), usertext.Count(len(r.Groups), "group", "groups"),
		usertext.Count(records, "record", "records"), humanize.Bytes(uint64(bytes)), took.Round(10*time.Millisecond))
	printIfNothingToSend(w, r.Report)
	if r.Move != nil {
		printMove(w, r)
	} else {
		printTimes(w, &r.Backup)
	}
	if until != nil {
		printLine(w, "klogfs: left out the records after %s", zonedTime(*until))
	}
	printAtUntil(w, &r.Backup, until, "")
	printAborts(w, &r.Backup)
	printPassed(w, r)
	printLine(w, "klogfs: the table of old and new offsets is in %s", usertext.ShellPath(r.OffsetsFile))
	for _, group := range slices.Sorted(maps.Keys(r.Left)) {
		printLine(w, "klogfs: left group %s alone: %v", usertext.ShellWord(group), r.Left[group])
	}
	if r.GroupsFile != "" {
		printLine(w, "klogfs: to move those groups, stop their consumers, and run: sh %s %s", usertext.ShellPath(r.GroupsFile), arguments)
	}
	if r.RetentionFile != "" {
		printLine(w, "klogfs: retention is off; when the consumers have caught up, run: sh %s %s", usertext.ShellPath(r.RetentionFile), arguments)
	}
}
