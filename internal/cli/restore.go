package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/batch"
	"klogfs/internal/backup/restore"
	"klogfs/internal/backup/restore/logcopy"
	"klogfs/internal/base/lazy"
	"klogfs/internal/base/location"
	"klogfs/internal/base/timestamp"
	"klogfs/internal/base/usertext"
	"klogfs/internal/bucket/format"
	"klogfs/internal/source/open"
	"klogfs/logstore/check"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

func restoreCommand() *cli.Command {
	return &cli.Command{
		Name:      "restore",
		Usage:     "restore a backup into a running cluster, or into log directories",
		ArgsUsage: "BACKUP kafka://HOST:PORT|[ID=]TARGET...",
		Description: `  klogfs restore /backup/kafka kafka://new:9092 --topic orders
  klogfs restore --dry-run --until -15m s3://backups/prod kafka://new:9092
  klogfs restore /backup/kafka node1 node2 node3

BACKUP is a log directory of a mirror, a store or a broker, or ` + bucketForm + `. It is only read. A running
cluster gives the records new offsets, and the groups' offsets are translated. Each TARGET must be
missing or empty, and becomes the log directory of a new broker.`,
		Flags:        restoreFlags(),
		OnUsageError: usageError,
		Action:       restoreAction,
	}
}

func restoreAction(c *cli.Context) error {
	opts, err := restoreOptions(c)
	if err != nil {
		return err
	}
	from, err := restoreSource(c, opts.Backup)
	if err != nil {
		return err
	}
	if opts.Existing && dependsOnClock(c, "as-of") {
		return usage("all brokers must get the same records, but --as-of %s depends on the clock or the time zone: give --as-of %s",
			c.String("as-of"), from.asOf())
	}
	signals := []os.Signal{syscall.SIGINT, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // by nohup
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(c.Context, signals...)
	defer stop()
	if err := chooseIntactState(ctx, c, from, &opts); err != nil {
		return restoreError(c, hintKey(c, err))
	}
	if from, err = from.open(ctx, c); err != nil {
		return restoreError(c, err)
	}
	defer from.close()
	if err := checkNewestState(ctx, c, from, &opts); err != nil {
		return restoreError(c, err)
	}
	opts.Backup = from.dirs
	opts.Medium = from.Medium
	opts.CacheBytes = from.cacheBytes()
	return runRestore(ctx, c, opts, from.asOf())
}

// dependsOnClock reports whether a flag has a time that means another one later, or in another time zone.
func dependsOnClock(c *cli.Context, flag string) bool {
	here, err := timestamp.Parse(c.String(flag), time.Now())
	elsewhere, _ := timestamp.Parse(c.String(flag), time.Now().Add(-24*time.Hour).In(time.FixedZone("", 1)))
	return c.IsSet(flag) && err == nil && elsewhere != here
}

// restoreSource returns the backup. Its cache has room for all that is read twice: a small backup, or any whose records are
// read before they are written.
func restoreSource(c *cli.Context, dirs []string) (*backupSource, error) {
	cacheBytes := int64(2 << 30)
	if isClusterRestore(c) || c.Bool("verify") || c.String("on-corrupt") == "skip" {
		cacheBytes = math.MaxInt64 / 2
	}
	from, err := newBackupSource(c, dirs, cacheBytes)
	if err == nil && !location.IsBucket(from.dirs[0]) {
		err = refuseFlags(c, "works only with "+bucketForm, "cache-dir", "cache-size")
	}
	return from, err
}

func runRestore(ctx context.Context, c *cli.Context, opts restore.Options, asOf string) error {
	stderr := progressLineOf(c)
	waiting := sync.OnceFunc(func() { note(c, "waiting for the mirror, %s", reasonToWait(c)) })
	opts.Warn = func(message string) { warn(c, "%s", location.ShowIn(message)) }
	opts.Damaged = func(f check.Finding) { printLine(stderr, "damage: %s: %s", placeOf(f), location.ShowIn(f.Problem)) }
	opts.Progress = func(step string) (func(done, total int64), func()) {
		if step == restore.StepWait {
			waiting()
			return nil, func() {}
		}
		return stderr.showStep(step)
	}
	if isClusterRestore(c) {
		return restoreIntoCluster(ctx, c, opts, asOf)
	}
	if c.Bool("print-create") {
		return printCreateScript(ctx, c, opts)
	}
	return restoreIntoDirectories(ctx, c, opts)
}

func printCreateScript(ctx context.Context, c *cli.Context, opts restore.Options) error {
	script, err := restore.CreateScript(ctx, opts)
	if err != nil {
		return restoreError(c, err)
	}
	if _, err := io.WriteString(c.App.Writer, script); err != nil {
		return err
	}
	note(c, "nothing was changed: to create the topics, save this script, and run it with --bootstrap-server HOST:PORT")
	if !opts.EarlierState.IsZero() {
		return fmt.Errorf("%w: the script is for an earlier state", errDamaged)
	}
	return nil
}

func restoreIntoDirectories(ctx context.Context, c *cli.Context, opts restore.Options) error {
	stderr := progressLineOf(c)
	begun := time.Now()
	report, err := restore.Run(ctx, opts)
	if err != nil {
		return restoreError(c, err)
	}
	switch {
	case c.Bool("json"):
		err = printRestoredJSON(c, &opts, report)
	case opts.DryRun:
		err = printDirectoryPlan(c.App.Writer, &opts, report)
	case !isTerminal(c.App.Writer): // on a terminal, it would hide the result, and the steps name its file
		_, err = io.WriteString(c.App.Writer, report.RetentionScript)
	}
	if opts.DryRun {
		printTimes(stderr, report)
		printAtUntil(stderr, report, opts.Until, cutsWholeBatches)
		printDefaults(stderr, report)
		noteDryRun(c)
		return cmp.Or(err, plannedDamage(report))
	}
	printRestored(stderr, report, opts.Until, time.Since(begun))
	printNextSteps(stderr, &opts, report)
	return cmp.Or(err, skippedDamage(report))
}

// plannedDamage is like skippedDamage, for a dry run.
func plannedDamage(report *restore.Report) error {
	if report.Damage > 0 {
		return fmt.Errorf("%w in %s: everything else would be restored", errDamaged, usertext.Count(report.Damage, "place", "places"))
	}
	return nil
}

// skippedDamage returns the error of a restore that has left out damage, or nil.
func skippedDamage(report *restore.Report) error {
	if report.Damage > 0 {
		return fmt.Errorf("%w in %s: everything else was restored", errDamaged, usertext.Count(report.Damage, "place", "places"))
	}
	return nil
}

// restoreOptions parses the flags and arguments.
func restoreOptions(c *cli.Context) (opts restore.Options, err error) {
	opts = restore.Options{
		Backup:     open.SplitDirs(c.Args().First()),
		Existing:   c.Bool("into-existing"),
		ClusterID:  c.String("cluster-id"),
		Verify:     c.Bool("verify"),
		Quick:      c.Bool("quick"),
		SkipDamage: c.String("on-corrupt") == "skip",
		AcceptLoss: c.Bool("accept-loss"),
		DryRun:     c.Bool("dry-run"),
	}
	newOnly := slices.IndexFunc([]string{"controller", "cluster-id", "scram-passwords"}, c.IsSet) >= 0
	switch {
	case c.Bool("print-create") && (len(opts.Backup) == 0 || c.NArg() > 1):
		return opts, usage("--print-create needs BACKUP, and takes no TARGET")
	case c.Bool("print-create") && c.Bool("json"):
		return opts, usage("--print-create prints a script, not JSON: use --dry-run --json for the plan")
	case !c.Bool("print-create") && (len(opts.Backup) == 0 || c.NArg() < 2):
		return opts, usage("restore needs BACKUP and TARGET, or BACKUP and kafka://HOST:PORT")
	case newOnly && (opts.Existing || c.Bool("print-create")):
		return opts, usage("--controller, --cluster-id and --scram-passwords are only for a new cluster")
	case c.IsSet("cluster-id") && layout.ParseUUID(opts.ClusterID) == [16]byte{}:
		return opts, usage("--cluster-id %q is not an ID as kafka-storage.sh random-uuid prints it", opts.ClusterID)
	case !opts.SkipDamage && c.String("on-corrupt") != "stop":
		return opts, usage("--on-corrupt %q is not one of stop, skip", c.String("on-corrupt"))
	}
	if c.IsSet("until") {
		until, err := timeFlag(c, "until", time.Now())
		if opts.Until = &until; err != nil {
			return opts, err
		}
		if opts.Existing && dependsOnClock(c, "until") {
			return opts, usage("all brokers must get the same records, but --until %s depends on the clock or the time zone: give --until %s",
				c.String("until"), time.UnixMilli(until).Format(time.RFC3339Nano))
		}
	}
	if opts.Topics, err = topicSelection(c); err != nil {
		return opts, err
	}
	if opts.Rename, err = parseRenames(c.StringSlice("rename")); err != nil {
		return opts, err
	}
	if err := checkRestoreTarget(c); err != nil || isClusterRestore(c) {
		return opts, cmp.Or(err, checkNotMounts(opts.Backup))
	}
	if opts.Brokers, opts.Controllers, err = parseNodes(c.Args().Tail(), trimmedValues(c, "controller")); err != nil {
		return opts, err
	}
	if c.IsSet("scram-passwords") {
		opts.Passwords, err = readPasswords(c.String("scram-passwords"))
	}
	return opts, cmp.Or(err, checkNotMounts(opts.Backup))
}

// parseRenames parses words of the form OLD=NEW.
func parseRenames(words []string) (map[string]string, error) {
	names := map[string]string{}
	for _, word := range usertext.SplitList(strings.Join(words, ",")) {
		old, name, _ := strings.Cut(word, "=")
		switch {
		case old == "" || name == "":
			return nil, usage("--rename %q is not OLD=NEW", word)
		case names[old] != "":
			return nil, usage("--rename gives %q two names", old)
		}
		names[old] = name
	}
	return names, nil
}

var looksLikeAddress = lazy.Regexp(`^\w+:/|^[^/]+:\d{4,5}$`)

// parseNodes parses words of the form [ID=]DIR. Without an ID, a broker's is its position.
func parseNodes(brokerWords, controllerWords []string) (brokers, controllers []restore.Node, err error) {
	var nodes []restore.Node
	for i, word := range slices.Concat(brokerWords, controllerWords) {
		node := restore.Node{ID: int32(i + 1), Dir: word}
		number, dir, ok := strings.Cut(word, "=")
		id, err := strconv.ParseUint(number, 10, 31)
		if ok = ok && err == nil; ok {
			node = restore.Node{ID: int32(id), Dir: dir}
		}
		switch {
		case !ok && i >= len(brokerWords):
			return nil, nil, usage("--controller %q is not ID=DIR", word)
		case node.Dir == "":
			return nil, nil, usage("a TARGET is empty")
		case location.IsBucket(node.Dir):
			return nil, nil, usage("a TARGET can't be a bucket: klogfs mirror DIR %s uploads a mirror", bucketForm)
		case open.IsCluster(node.Dir):
			return nil, nil, usage("%s is a cluster, and must be the only target", node.Dir)
		case looksLikeAddress().MatchString(node.Dir):
			return nil, nil, usage("a TARGET looks like an address: write kafka://HOST:PORT for a cluster, or begin a directory with ./")
		case strings.Contains(node.Dir, ","):
			return nil, nil, usage("%s has a comma, which log.dirs can't have: give each TARGET as an argument of its own", node.Dir)
		case slices.ContainsFunc(nodes, func(n restore.Node) bool { return n.Dir == node.Dir }):
			return nil, nil, usage("%s is given twice", node.Dir)
		case slices.ContainsFunc(nodes, func(n restore.Node) bool { return n.ID == node.ID }):
			return nil, nil, usage("two nodes have the ID %d", node.ID)
		}
		nodes = append(nodes, node)
	}
	return nodes[:len(brokerWords)], nodes[len(brokerWords):], nil
}

// readPasswords reads lines user=password. A password is the rest of its line, as it is. Errors don't quote the file.
func readPasswords(name string) (map[string]string, error) {
	file, err := usertext.ReadFile(name, usertext.MaxSettings)
	if err != nil {
		return nil, err
	}
	passwords := map[string]string{}
	for i, line := range strings.Split(string(file), "\n") {
		if trimmed := strings.TrimSpace(line); trimmed == "" || trimmed[0] == '#' {
			continue
		}
		user, password, _ := strings.Cut(line, "=")
		if passwords[user] = password; user == "" || password == "" {
			return nil, fmt.Errorf("%s, line %d: not user=password", name, i+1)
		}
		if user != strings.TrimSpace(user) {
			return nil, fmt.Errorf("%s, line %d: the user has spaces around it: write user=password without any", name, i+1)
		}
	}
	return passwords, nil
}

// isUnskippable reports whether damage has ended a restore that skips damage.
func isUnskippable(c *cli.Context, err error) bool {
	isDamage := errors.Is(err, restore.ErrDamaged) || errors.Is(err, format.ErrDamaged) || batch.IsCorruption(err)
	return isDamage && c.String("on-corrupt") == "skip"
}

// restoreError adds advice to an error.
func restoreError(c *cli.Context, err error) error {
	switch { // none of these matches a *restore.UnfinishedError
	case errors.Is(err, context.Canceled):
		return errors.New("interrupted: nothing was restored")
	case isUnskippable(c, err):
		return fmt.Errorf("%w: %w: nothing was restored; select other topics, or an earlier state with --as-of", errDamaged, err)
	case errors.Is(err, restore.ErrDamaged):
		return fmt.Errorf("%w: nothing was restored; use another backup, or --on-corrupt skip to restore what is intact", errDamaged)
	case errors.Is(err, format.ErrDamaged):
		return fmt.Errorf("%w: %w: nothing was restored; --on-corrupt skip restores what is intact", errDamaged, err)
	case batch.IsCorruption(err):
		return fmt.Errorf("%w: %w: nothing was restored; --verify names all damage, and --on-corrupt skip restores what is intact", errDamaged, err)
	case errors.Is(err, logcopy.ErrTruncated):
		return fmt.Errorf("%w: nothing was restored; try again", err)
	case partition.IsFull(err):
		return fmt.Errorf("%w: nothing was restored; make room, or select fewer topics", err)
	case errors.Is(err, os.ErrPermission):
		return fmt.Errorf("%w: run as a user who can read the backup and write to each TARGET", err)
	}
	return err
}
