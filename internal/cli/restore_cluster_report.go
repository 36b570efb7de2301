package cli

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"klogfs/internal/base/usertext"
	"klogfs/internal/restore"
	"klogfs/internal/restore/replay"
)

// printRestorePlan prints what a restore into a cluster would do.
func printRestorePlan(w io.Writer, r *replay.Report) error {
	var out strings.Builder
	for _, t := range r.Topics {
		action, from := "fill", ""
		if t.Create {
			action = "create"
		} else if t.Append || t.Again {
			action = "append to"
		}
		if t.OldName != t.Name {
			from = " from " + t.OldName
		}
		replicas := plural(int(t.Replicas), "replica", "replicas")
		if t.Replicas < 0 {
			replicas = "the default number of replicas"
		}
		fmt.Fprintf(&out, "%s topic %s%s: %s, %s, %s, %s\n", action, t.Name, from,
			plural(t.Partitions, "partition", "partitions"), replicas, plural(int(t.Records), "record", "records"), humanize.Bytes(uint64(t.Bytes)))
		if t.Restored > 0 {
			fmt.Fprintf(&out, "  restored so far: at least %s\n", plural(int(t.Restored), "record", "records"))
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
		fmt.Fprintf(&out, "commit the offsets of group %s\n", usertext.ShellWord(group))
	}
	for _, group := range slices.Sorted(maps.Keys(r.Left)) {
		fmt.Fprintf(&out, "leave group %s alone: %v\n", usertext.ShellWord(group), r.Left[group])
	}
	_, err := io.WriteString(w, out.String())
	return err
}

// printChanges prints a line with some changes of a configuration, if there are any.
func printChanges(w io.Writer, when string, changes map[string]*string) {
	var words []string
	for _, key := range slices.Sorted(maps.Keys(changes)) {
		words = append(words, key+"="+usertext.Escape(*cmp.Or(changes[key], new("(default)"))))
	}
	if len(words) > 0 {
		fmt.Fprintf(w, "  %s: %s\n", when, strings.Join(words, " "))
	}
}

// printReplayed says what was restored into a cluster, and what is left to do. arguments are those that name the cluster.
func printReplayed(w io.Writer, r *restore.RunningReport, until *int64, arguments string, took time.Duration) {
	var partitions, records, bytes int64
	for _, t := range r.Topics {
		partitions, records, bytes = partitions+int64(t.Partitions), records+t.Restored, bytes+t.Bytes
	}
	fmt.Fprintf(w, "klogfs: restored %s, %s and %s, and verified %s, %s, in %v\n", plural(len(r.Topics), "topic", "topics"),
		plural(int(partitions), "partition", "partitions"), plural(len(r.Groups), "group", "groups"), plural(int(records), "record", "records"),
		humanize.Bytes(uint64(bytes)), took.Round(10*time.Millisecond))
	if r.Move != nil {
		printMove(w, r)
	} else {
		printTimes(w, &r.Backup)
	}
	if until != nil {
		fmt.Fprintf(w, "klogfs: left out the records after %s\n", time.UnixMilli(*until).Format(time.RFC3339Nano))
	}
	if r.Backup.Aborts > 0 {
		fmt.Fprintf(w, "klogfs: left out %s\n", plural(r.Backup.Aborts, "transaction that was open in a partition", "transactions that were open in a partition"))
	}
	printPassed(w, r)
	printTorn(w, &r.Backup)
	fmt.Fprintf(w, "klogfs: the table of old and new offsets is in %s\n", usertext.ShellPath(r.OffsetsFile))
	for _, group := range slices.Sorted(maps.Keys(r.Left)) {
		fmt.Fprintf(w, "klogfs: left group %s alone: %v\n", usertext.ShellWord(group), r.Left[group])
	}
	if r.GroupsFile != "" {
		fmt.Fprintf(w, "klogfs: to move those groups, stop their consumers, and run: sh %s %s\n", usertext.ShellPath(r.GroupsFile), arguments)
	}
	if r.RetentionFile != "" {
		fmt.Fprintf(w, "klogfs: retention is off; when the consumers have caught up, run: sh %s %s\n", usertext.ShellPath(r.RetentionFile), arguments)
	}
}
