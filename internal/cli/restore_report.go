package cli

import (
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v2"

	"klogfs/internal/backup/restore"
	"klogfs/internal/base/usertext"
)

func noteDryRun(c *cli.Context) {
	note(c, "dry run: nothing was changed; to restore, run the command without --dry-run")
}

// printDirectoryPlan prints what a restore into log directories would do.
func printDirectoryPlan(w io.Writer, opts *restore.Options, r *restore.Report) error {
	var out strings.Builder
	action, _ := directoryActions(opts)
	for _, t := range r.Copies {
		printLine(&out, "%s topic %s: %s, %s, %s", action, renamedTopic(t.Name, t.OldName),
			usertext.Count(t.Partitions, "partition", "partitions"), usertext.Count(t.Replicas, "replica", "replicas"),
			humanize.Bytes(uint64(t.Bytes)))
	}
	for _, name := range r.GroupNames {
		if opts.Existing {
			printLine(&out, "write the offsets of group %s to a script", usertext.ShellWord(name))
		} else {
			printLine(&out, "commit the offsets of group %s", usertext.ShellWord(name))
		}
	}
	_, err := io.WriteString(w, out.String())
	return err
}

// renamedTopic returns the name of a topic in a plan.
func renamedTopic(name, oldName string) string {
	if name == oldName {
		return name
	}
	return name + " from " + oldName
}

// cutsWholeBatches is the side effect of an earlier --until on log directories.
const cutsWholeBatches = ", which also leaves out the earlier records of their batches"

// printAtUntil says if --until includes records that klogfs cat would leave out. sideEffect ends the advice.
func printAtUntil(w io.Writer, r *restore.Report, until *int64, sideEffect string) {
	if len(r.AtUntil) > 0 {
		printLine(w, "klogfs: --until includes the records with exactly the timestamp %s in %s, unlike cat --until; "+
			"to leave them out, give --until %s%s", zonedTime(*until), usertext.Summary(r.AtUntil), zonedTime(*until-1), sideEffect)
	}
}

// zonedTime returns the local time with its zone, in a form that --since and --until take.
func zonedTime(ms int64) string { return time.UnixMilli(ms).Format(time.RFC3339Nano) }

// printRestored says what was restored.
func printRestored(w io.Writer, r *restore.Report, until *int64, took time.Duration) {
	how := "copied"
	if r.Shared {
		how = "as reflinks"
	}
	printLine(w, "klogfs: restored %s, %s and %s, %s %s, in %v",
		usertext.Count(r.Topics, "topic", "topics"), usertext.Count(r.Partitions, "partition", "partitions"),
		usertext.Count(r.Groups, "group", "groups"), humanize.Bytes(uint64(r.Bytes)), how, took.Round(10*time.Millisecond))
	if !r.Verified {
		printLine(w, "klogfs: only the ends of the segments were checked for damage: run klogfs check on the result")
	}
	printTimes(w, r)
	if cut := usertext.Count(r.CutOffsets, "offset", "offsets"); until != nil {
		printLine(w, "klogfs: left out %s after %s", cut, zonedTime(*until))
	} else if r.CutOffsets > 0 {
		printLine(w, "klogfs: left out %s that the mirror has copied during the restore, to keep transactions whole", cut)
	}
	printAtUntil(w, r, until, cutsWholeBatches)
	if r.Commits > 0 {
		printLine(w, "klogfs: added the missing commit markers in %s", usertext.Count(r.Commits, "partition", "partitions"))
	}
	printAborts(w, r)
}

// printTimes says how recent the backup is.
func printTimes(w io.Writer, r *restore.Report) {
	if !r.Newest.IsZero() {
		printLine(w, "klogfs: the newest record is from %s", r.Newest.Format(time.RFC3339))
	}
	if r.Outage != "" {
		printLine(w, "klogfs: %s", r.Outage)
	} else if !r.Complete.IsZero() {
		printLine(w, "klogfs: the mirror was last up to date at %s", r.Complete.Format(time.RFC3339))
	}
}

func printAborts(w io.Writer, r *restore.Report) {
	if r.Aborts > 0 {
		printLine(w, "klogfs: left out the uncommitted records of open transactions in %s", usertext.Count(r.Aborts, "partition", "partitions"))
	}
}

// printNextSteps says how to start the brokers, and what to do then.
func printNextSteps(w io.Writer, opts *restore.Options, r *restore.Report) {
	printLine(w, "klogfs: next steps:")
	first := opts.Brokers[0].Dir
	if info := (syscall.Stat_t{}); syscall.Stat(first, &info) == nil && info.Uid == 0 {
		printLine(w, "klogfs: the files belong to root: give them to the user who runs Kafka, with chown -R")
	}
	if opts.Existing {
		printLine(w, "klogfs: do the same for the other brokers, start all, and run: sh %s --bootstrap-server HOST:PORT",
			usertext.ShellPath(filepath.Join(first, r.GroupsFile)))
	} else {
		printNodes(w, opts, r)
	}
	printDefaults(w, r)
	printLine(w, "klogfs: retention is off; when the consumers have caught up, run: sh %s --bootstrap-server HOST:PORT",
		usertext.ShellPath(filepath.Join(first, r.RetentionFile)))
	if !opts.Existing {
		printBackUp(w, "kafka://HOST:PORT")
	}
}

// printBackUp prints the last step after a cluster was replaced. The old backup belongs to the old cluster.
func printBackUp(w io.Writer, clusterArguments string) {
	printLine(w, "klogfs: back up the new cluster to a new directory or prefix: klogfs mirror %s NEW_BACKUP", clusterArguments)
}

func printDefaults(w io.Writer, r *restore.Report) {
	for _, text := range r.Defaults {
		printLine(w, "klogfs: warning: %s", text)
	}
}

func printNodes(w io.Writer, opts *restore.Options, r *restore.Report) {
	controllers, roles := opts.Controllers, "broker"
	if len(controllers) == 0 {
		controllers, roles = opts.Brokers, "broker,controller"
	}
	printLine(w, "klogfs: cluster %s is ready for Kafka %s or later; don't format it, but start it with these settings:",
		r.ClusterID, r.Release)
	for i, node := range slices.Concat(opts.Brokers, opts.Controllers) {
		if i >= len(opts.Brokers) {
			roles = "controller"
		}
		dir, err := filepath.Abs(node.Dir)
		if err != nil {
			dir = node.Dir
		}
		printLine(w, "  node.id=%d  process.roles=%s  log.dirs=%s", node.ID, roles, dir)
	}
	if len(controllers) > 1 {
		var voters []string
		for _, node := range controllers {
			voters = append(voters, fmt.Sprintf("%d@HOST%[1]d:9093", node.ID))
		}
		printLine(w, "  on each node: controller.quorum.voters=%s", strings.Join(voters, ","))
	}
	if r.ACLs > 0 { // without an authorizer, Kafka ignores them and admits everybody
		printLine(w, "  on each node: authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer  super.users=User:BROKER")
	}
}
