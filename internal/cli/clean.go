package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v2"

	"klogfs/logstore"
	"klogfs/logstore/clean"
)

// passResults has the results of the last passes, as in the status.json of a mount.
type passResults struct {
	Retention  logstore.RetentionPass `json:"retention"`
	Compaction clean.Summary          `json:"compaction"`
}

// pass is work that a mounted store does regularly, and a command does at once.
type pass struct {
	// name is the name of the command. Writing it to the file control of a mount starts
	// the pass there.
	name    string
	run     func(*logstore.Store) (passResults, error)
	summary func(*passResults) string
	// failure returns the error message of the pass, or "".
	failure func(*passResults) string
}

var retentionPass = pass{
	name: "clean",
	run: func(s *logstore.Store) (passResults, error) {
		p, err := s.ApplyRetention()
		return passResults{Retention: p}, err
	},
	summary: func(done *passResults) string {
		p := &done.Retention
		return fmt.Sprintf("Deleted %s (%s) and kept %s (%s) in %s. Took %s.",
			plural(int(p.Deleted), "segment", "segments"), size(p.DeletedBytes), plural(p.Kept, "segment", "segments"), size(p.KeptBytes),
			plural(p.Partitions, "partition", "partitions"), time.Duration(p.Took)*time.Millisecond)
	},
	failure: func(done *passResults) string { return done.Retention.Error },
}

var compactionPass = pass{
	name: "compact",
	run: func(s *logstore.Store) (passResults, error) {
		p, err := s.Compact(context.Background())
		return passResults{Compaction: p}, err
	},
	summary: func(done *passResults) string {
		p := &done.Compaction
		left := fmt.Sprintf("%s can't be compacted yet, %s of that because it is in active segments.", size(p.LeftBytes), size(p.GrowingBytes))
		if p.ReadRecords == 0 {
			return "Nothing was compacted: " + left
		}
		return fmt.Sprintf("Kept %d of %d records (%s of %s) in %s. Took %s. %s",
			p.KeptRecords, p.ReadRecords, size(p.KeptBytes), size(p.ReadBytes), plural(p.Partitions, "partition", "partitions"),
			time.Duration(p.Took)*time.Millisecond, left)
	},
	failure: func(done *passResults) string { return done.Compaction.Error },
}

func size(bytes int64) string { return humanize.IBytes(uint64(bytes)) }

func cleanCommand() *cli.Command {
	return retentionPass.command("apply retention now", `  klogfs clean --mount /mnt/log
  klogfs clean --log-dirs data -c log.retention.hours=24

Deletes the segments that exceed the retention time or size of their topic. A mounted
store does this every log.retention.check.interval.ms. To do it at once, use --mount, or
echo clean > MOUNTPOINT/control.

If the store is not mounted, give all its log directories, and the server properties that
you use to mount it.`)
}

func compactCommand() *cli.Command {
	return compactionPass.command("compact topics now", `  klogfs compact --mount /mnt/log
  klogfs compact --log-dirs data

Keeps only the newest record of each key, in topics with cleanup.policy=compact. A
mounted store does this when more than min.cleanable.dirty.ratio of a log is new. To do
it at once, use --mount, or echo compact > MOUNTPOINT/control.

Records can't be compacted yet if they are in the active segment, younger than
min.compaction.lag.ms, or after the start of an open transaction.`)
}

// command returns the command that runs the pass.
func (p *pass) command(help, description string) *cli.Command {
	return &cli.Command{
		Name:         p.name,
		Usage:        help,
		Description:  description,
		OnUsageError: usageError,
		Action:       p.action,
		Flags:        append(configFlags(), storeFlags()...),
	}
}

func (p *pass) action(c *cli.Context) error {
	mount, err := mountFlag(c)
	if err != nil {
		return err
	}
	if mount != "" && (c.IsSet("c") || c.IsSet("config")) {
		return usage("-c and --config can't be combined with --mount: the store uses the server properties it was mounted with")
	}
	var done passResults
	if mount != "" {
		done, err = p.runMounted(mount)
	} else {
		err = withStore(c, func(s *logstore.Store) error {
			done, err = p.run(s)
			return err
		})
	}
	if err == nil {
		fmt.Fprintln(c.App.Writer, p.summary(&done))
	}
	return err
}

// runMounted runs the pass in a mounted store.
func (p *pass) runMounted(mount string) (done passResults, err error) {
	err = writeLine(filepath.Join(mount, "control"), p.name)
	if err := readJSON(filepath.Join(mount, "status.json"), &done); err != nil {
		return done, hintNoMount(mount, err)
	}
	if cause := p.failure(&done); err != nil && cause != "" {
		err = fmt.Errorf("%w: %s", err, cause)
	}
	return done, err
}

// writeLine writes a line to an existing file of a mount.
func writeLine(name, line string) error {
	f, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		return storeError(err)
	}
	_, err = f.WriteString(line + "\n")
	return storeError(errors.Join(err, f.Close()))
}

// withStore calls openStore with the server properties given with --config and -c.
func withStore(c *cli.Context, action func(*logstore.Store) error) error {
	config, err := serverConfig(c)
	if err != nil {
		return err
	}
	return openStore(c, logstore.Options{Config: config, MustExist: true}, action)
}

// openStore opens the store of --log-dirs, runs the action and closes the store.
func openStore(c *cli.Context, opts logstore.Options, action func(*logstore.Store) error) error {
	dirs, err := logDirsFlag(c)
	if err != nil {
		return err
	}
	if opts.Log, err = newLogger(c.App.ErrWriter, "warn", "text"); err != nil {
		return err
	}
	defer flushLog(opts.Log)
	for _, dir := range dirs {
		if _, err := os.Stat(dir); err != nil {
			return fmt.Errorf("open log directory: %w", err)
		}
	}
	opts.ByHand = true
	store, err := logstore.Open(dirs, opts)
	if err != nil {
		return hintUseMount(err)
	}
	if !opts.ReadOnly && !store.Writable() {
		return errors.Join(fmt.Errorf("%s belongs to %s: klogfs can only read it", c.String("log-dirs"), owner(store)), store.Close())
	}
	announceNew(c.App.ErrWriter, store)
	return errors.Join(action(store), store.Close())
}

// owner names the writer of a read-only store, for error messages.
func owner(store *logstore.Store) string {
	if store.IsMirror() {
		return "the mirror of a cluster"
	}
	return "a Kafka broker"
}
