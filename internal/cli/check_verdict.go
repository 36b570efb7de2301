package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/internal/backup/verdict"
	"klogfs/internal/base/location"
	"klogfs/internal/base/timestamp"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/source/open"
	"klogfs/logstore/check"
	"klogfs/logstore/partition"
)

// errNotGood is returned when check has found a backup old, incomplete or different, and has printed why.
var errNotGood = errors.New("the backup is not good")

// errOutage has the exit code of errNotGood. On the day that a cluster is lost, it must not sound as if the backup were bad.
var errOutage = errors.New("the backup has no damage, but ends where its cluster became unreachable")

// notGoodError gives an error the exit code of errNotGood.
type notGoodError struct{ error }

// Is makes errors.Is match errNotGood.
func (notGoodError) Is(target error) bool { return target == errNotGood }

func verdictFlags() []cli.Flag {
	return append(group("Judge a backup",
		&cli.StringFlag{Name: "max-age", Usage: "fail if the backup is older than `DURATION`, such as 26h or 2d"},
		&cli.StringFlag{Name: "against", Usage: "compare with the cluster at `kafka://HOST:PORT`, or @NAME"},
		boolFlag("all", "with --against: compare all record batches, not a sample"),
		boolFlag("accept-loss", "pass incomplete topics, and lifecycle rules that expire the backup"),
	), clientFlags()...)
}

// asksForVerdict reports whether the verdict decides the exit code.
func asksForVerdict(c *cli.Context) bool { return c.IsSet("max-age") || c.IsSet("against") }

// verdictOptions parses the flags, and reads the files of the login.
func verdictOptions(c *cli.Context) (opts verdict.Options, err error) {
	opts = verdict.Options{All: c.Bool("all"), Timeout: c.Duration("timeout"), LookAgain: asksForVerdict(c)}
	opts.AcceptLoss = c.Bool("accept-loss")
	if opts.Topics, err = topicsOf(c); err != nil {
		return opts, err
	}
	if c.IsSet("max-age") {
		opts.MaxAge, err = timestamp.ParseDuration(c.String("max-age"))
		if err != nil || opts.MaxAge <= 0 {
			return opts, usage("--max-age %q is not a duration such as 26h or 2d", c.String("max-age"))
		}
	}
	switch {
	case !c.IsSet("against") && c.IsSet("timeout") && !location.IsBucket(location.Address(c.Args().First())):
		return opts, usage("--timeout works only with --against, or a backup in a bucket")
	case !c.IsSet("against"):
		return opts, refuseFlags(c, "works only with --against", append(loginFlagNames(), "all")...)
	case !open.IsCluster(c.String("against")):
		return opts, usage("--against takes kafka://HOST:PORT or @NAME")
	case opts.Timeout <= 0:
		return opts, usage("--timeout %v is not above 0", opts.Timeout)
	}
	_, err = clientAt(c, c.String("against"))
	return opts, err
}

// reached is a verdict, or nil, and the reason if it is missing or lacks the comparison.
type reached struct {
	*verdict.Verdict
	err error
	// damage has the damaged objects in a newer state of a bucket than the one that is checked.
	damage []check.Finding
}

// pendingVerdict is a verdict that is reached while the files are checked.
type pendingVerdict struct {
	// logs is nil if the verdict opens the logs itself.
	logs chan []*partition.Log
	// result is set when done is closed.
	result reached
	done   chan struct{}
}

// startVerdict begins to reach the verdict. A mere description borrows the logs from the check of the files.
func startVerdict(ctx context.Context, c *cli.Context, from *backupSource, opts verdict.Options) *pendingVerdict {
	p := &pendingVerdict{done: make(chan struct{})}
	switch {
	case asksForVerdict(c):
	case c.Bool("quiet"), c.Bool("json"):
		close(p.done)
		return p
	default:
		p.logs = make(chan []*partition.Log, 1)
		opts.Logs = func() []*partition.Log { return <-p.logs }
	}
	out := progressLineOf(c)
	if !c.Bool("quiet") {
		opts.Waiting = func(most time.Duration) {
			printLine(out, "klogfs: the backup is in use, and gets up to %v to catch up", most.Round(time.Second))
		}
	}
	go func() {
		defer close(p.done)
		if asksForVerdict(c) && from.IsBucket() {
			p.result = followBucket(ctx, c, from, opts)
		} else {
			p.result = reachVerdict(ctx, c, from, opts)
		}
	}()
	return p
}

// lend passes logs to the verdict if it needs them, and returns when it is done with them.
func (p *pendingVerdict) lend(logs []*partition.Log) {
	if p.logs != nil {
		p.logs <- logs
		<-p.done
	}
}

// wait returns the verdict. It is called after the check of the files, which lends no logs if it fails.
func (p *pendingVerdict) wait() reached {
	if p.logs != nil {
		close(p.logs)
	}
	<-p.done
	return p.result
}

// followBucket opens a bucket again, so that the verdict can go on to newer states while the files of the first are checked.
func followBucket(ctx context.Context, c *cli.Context, checked *backupSource, opts verdict.Options) reached {
	from, err := checked.open(ctx, c)
	if err != nil {
		return reached{err: err}
	}
	defer from.close()
	r := reachVerdict(ctx, c, from, opts)
	r.damage = from.TakeDamage(from.dirs[0])
	return r
}

func reachVerdict(ctx context.Context, c *cli.Context, from *backupSource, opts verdict.Options) reached {
	var unreachable error
	if c.IsSet("against") {
		client, err := dialAgainst(ctx, c)
		unreachable = err
		if err == nil {
			defer client.Close()
			opts.Cluster = client
		}
	}
	opts.Medium = from.Medium
	v, err := verdict.Reach(ctx, from.dirs, opts)
	if v == nil || from.Failure() != nil {
		return reached{err: fmt.Errorf("can't tell what the backup is: %w", cmp.Or(from.Failure(), err))}
	}
	if err := cmp.Or(unreachable, err); err != nil {
		v.Problems = append(v.Problems, verdict.Problem{Kind: verdict.NotCompared, Text: err.Error()})
	}
	return reached{Verdict: v}
}

// dialAgainst connects to the cluster of --against.
func dialAgainst(ctx context.Context, c *cli.Context) (*cluster.Client, error) {
	out := progressLineOf(c)
	given, err := loggedInClient(c, slog.New(slog.NewTextHandler(out, nil)))
	if err != nil {
		return nil, err
	}
	if c.IsSet("timeout") {
		given.login.Timeout = c.Duration("timeout")
	}
	client, err := cluster.Dial(ctx, given.brokers, given.login)
	if err == nil && !c.Bool("quiet") {
		client.OnQuota(out.warnOfQuota)
	}
	return client, err
}

// printVerdict ends the output of check. Without --max-age and --against, it leaves standard output to the findings.
func printVerdict(c *cli.Context, r reached, damaged bool) error {
	if r.Verdict == nil {
		if r.err != nil && (damaged || !asksForVerdict(c)) {
			warn(c, "%v", r.err)
		}
		return nil
	}
	if err := printProblems(c, r.Verdict, damaged); err != nil || c.Bool("quiet") {
		return err
	}
	lines := r.Lines()
	if asksForVerdict(c) && len(r.Problems) == 0 && !damaged {
		good := "the backup is good: "
		if len(r.OnlyTopics) > 0 {
			good = "the selected topics of the backup are good: "
		}
		lines[len(lines)-1] = good + lines[len(lines)-1]
	}
	for _, line := range lines {
		fmt.Fprintln(c.App.ErrWriter, "klogfs:", line)
	}
	return nil
}

func printProblems(c *cli.Context, v *verdict.Verdict, damaged bool) error {
	good := len(v.Problems) == 0 && !damaged
	if c.Bool("json") {
		if good && c.Bool("quiet") {
			return nil
		}
		return printVerdictJSON(c.App.Writer, v, good)
	}
	for _, p := range v.Problems {
		if !asksForVerdict(c) {
			fmt.Fprintln(c.App.ErrWriter, "klogfs:", p)
		} else if _, err := fmt.Fprintln(c.App.Writer, p); err != nil {
			return err
		}
	}
	return nil
}

func printVerdictJSON(w io.Writer, v *verdict.Verdict, good bool) error {
	type withResult struct {
		Good bool `json:"good"`
		*verdict.Verdict
	}
	return json.NewEncoder(w).Encode(map[string]withResult{"verdict": {good, v}})
}

// verdictError returns the error for a backup without damage that isn't known to be good.
func verdictError(r reached) error {
	if r.err != nil {
		return hint(r.err)
	}
	if r.EndsWithOutage() {
		return errOutage
	}
	var reasons []string
	for _, reason := range []struct {
		kind verdict.ProblemKind
		text string
	}{{verdict.Old, "is old"}, {verdict.Incomplete, "is incomplete"}, {verdict.Differs, "differs from the cluster"}} {
		if r.Has(reason.kind) {
			reasons = append(reasons, reason.text)
		}
	}
	if reasons != nil {
		return fmt.Errorf("%w: it %s", errNotGood, strings.Join(reasons, ", and "))
	}
	if len(r.Problems) > 0 {
		return errors.New("can't tell whether the backup is good, because not all of it was compared")
	}
	return nil
}
