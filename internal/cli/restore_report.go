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

	"klogfs/internal/base/usertext"
	"klogfs/internal/restore"
)

// printRestored says what was restored.
func printRestored(w io.Writer, r *restore.Report, until *int64, took time.Duration) {
	how := "copied"
	if r.Shared {
		how = "as reflinks"
	}
	fmt.Fprintf(w, "klogfs: restored %s, %s and %s, %s %s, in %v\n", plural(r.Topics, "topic", "topics"), plural(r.Partitions, "partition", "partitions"),
		plural(r.Groups, "group", "groups"), humanize.Bytes(uint64(r.Bytes)), how, took.Round(10*time.Millisecond))
	if !r.Verified {
		fmt.Fprintln(w, "klogfs: only the ends of the segments were checked for damage: run klogfs check on the result, or restore with --verify")
	}
	printTimes(w, r)
	if cut := plural(int(r.CutOffsets), "offset", "offsets"); until != nil {
		fmt.Fprintf(w, "klogfs: left out %s after %s\n", cut, time.UnixMilli(*until).Format(time.RFC3339Nano))
	} else if r.CutOffsets > 0 {
		fmt.Fprintf(w, "klogfs: left out %s that the mirror has copied during the restore, to keep transactions whole\n", cut)
	}
	if r.Aborts+r.Commits > 0 {
		fmt.Fprintf(w, "klogfs: ended open transactions with %s and %s\n",
			plural(r.Aborts, "abort marker", "abort markers"), plural(r.Commits, "commit marker", "commit markers"))
	}
	printTorn(w, r)
}

// printTimes says how recent the backup is.
func printTimes(w io.Writer, r *restore.Report) {
	if !r.Newest.IsZero() {
		fmt.Fprintf(w, "klogfs: the newest record is from %s\n", r.Newest.Format(time.RFC3339))
	}
	if !r.Complete.IsZero() {
		fmt.Fprintf(w, "klogfs: the mirror was last up to date at %s\n", r.Complete.Format(time.RFC3339))
	}
}

func printTorn(w io.Writer, r *restore.Report) {
	if r.MayBeTorn {
		fmt.Fprintln(w, "klogfs: a transaction that was being committed when the backup ended may be committed in some partitions only; an earlier --until avoids that")
	}
}

// printNextSteps says how to start the brokers.
func printNextSteps(w io.Writer, opts *restore.Options, r *restore.Report) {
	first := opts.Brokers[0].Dir
	if info := (syscall.Stat_t{}); syscall.Stat(first, &info) == nil && info.Uid == 0 {
		fmt.Fprintln(w, "klogfs: the files belong to root: give them to the user who runs Kafka, with chown -R")
	}
	if opts.Existing {
		fmt.Fprintf(w, "klogfs: do the same for the other brokers, start all, and run: sh %s --bootstrap-server HOST:PORT\n", usertext.ShellPath(filepath.Join(first, r.GroupsFile)))
	} else {
		printNodes(w, opts, r)
	}
	fmt.Fprintf(w, "klogfs: retention is off; when the consumers have caught up, run: sh %s --bootstrap-server HOST:PORT\n", usertext.ShellPath(filepath.Join(first, r.RetentionFile)))
}

func printNodes(w io.Writer, opts *restore.Options, r *restore.Report) {
	controllers, roles := opts.Controllers, "broker"
	if len(controllers) == 0 {
		controllers, roles = opts.Brokers, "broker,controller"
	}
	fmt.Fprintf(w, "klogfs: cluster %s is ready for Kafka %s or later; don't format it, but start it with these settings:\n", r.ClusterID, r.Release)
	for i, node := range slices.Concat(opts.Brokers, opts.Controllers) {
		if i >= len(opts.Brokers) {
			roles = "controller"
		}
		dir, err := filepath.Abs(node.Dir)
		if err != nil {
			dir = node.Dir
		}
		fmt.Fprintf(w, "  node.id=%d  process.roles=%s  log.dirs=%s\n", node.ID, roles, dir)
	}
	if len(controllers) > 1 {
		var voters []string
		for _, node := range controllers {
			voters = append(voters, fmt.Sprintf("%d@HOST%[1]d:9093", node.ID))
		}
		fmt.Fprintf(w, "  on each node: controller.quorum.voters=%s\n", strings.Join(voters, ","))
	}
}
