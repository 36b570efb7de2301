package top

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/source"
	"klogfs/internal/source/activity"
)

// plainLine is the format of a line. Scripts rely on the order of its fields, which never contain spaces.
const plainLine = "%-20s %-24s %9s %10s %10s %11s %10s %9s %12s %9s %10s %s\n"

// Print writes a heading, and then a line for each row after each interval. It stops after count intervals, or never
// if count is 0. Problems go to stderr when they begin. It returns an error if the first or the last sample fails.
func Print(ctx context.Context, from source.Sampler, opts Options, count int, stdout, stderr io.Writer) error {
	p := &printer{source: from, opts: opts, out: bufio.NewWriter(stdout), stderr: stderr}
	if err := p.sample(ctx); err != nil {
		return err
	}
	if count > 0 {
		if err := p.awaitGroups(ctx); err != nil {
			return err
		}
	}
	if !opts.JSON {
		fmt.Fprintf(p.out, plainLine, "TIME", "TOPIC", "PARTITION", "IN-RECORDS", "IN-BYTES", "OUT-RECORDS", "OUT-BYTES",
			"COMMITS", "SIZE", "LAG", "MIRROR-LAG", "STATE")
	}
	ticker := time.NewTicker(opts.Interval)
	defer ticker.Stop()
	for done := 0; ; done++ {
		if err := p.out.Flush(); err != nil || count > 0 && done == count {
			return err
		}
		select {
		case <-ticker.C: // the last sample took longer than the interval, so the source gets a pause
		default:
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return ctx.Err()
		}
		switch err := p.sample(ctx); {
		case err == nil:
			if err := p.printRows(); err != nil {
				return err
			}
		case done+1 == count:
			return err
		default:
			p.report([]string{err.Error() + "; still trying"})
		}
	}
}

type printer struct {
	source source.Sampler
	opts   Options
	table  table
	out    *bufio.Writer
	stderr io.Writer
	// reported has the problems of the last sample.
	reported   []string
	hadOffline bool
}

// sample updates the table. If that takes long, it says so on stderr.
func (p *printer) sample(ctx context.Context) error {
	const patience = 10 * time.Second
	said := make(chan struct{})
	slow := time.AfterFunc(timelimit.Of(patience), func() {
		defer close(said)
		fmt.Fprintf(p.stderr, "klogfs: no answer from %s for %v; still waiting\n", escape(p.opts.Name, p.opts.ASCII), patience)
	})
	s, err := p.source.Sample(ctx)
	if !slow.Stop() {
		<-said
	}
	if err == nil {
		p.table.update(s)
		p.report(storeProblems(s))
		p.reportOffline(s)
	}
	return err
}

// awaitGroups takes samples until the consumer groups have been read. Each sample waits a moment for them.
func (p *printer) awaitGroups(ctx context.Context) error {
	const mostSamples = 20
	for n := 0; isReadingGroups(p.table.sample); n++ {
		if n == mostSamples {
			fmt.Fprintln(p.stderr, "klogfs: still reading consumer groups; LAG is unknown until that is done")
			return nil
		}
		if err := p.sample(ctx); err != nil {
			return err
		}
	}
	return nil
}

// report prints the problems that are new.
func (p *printer) report(problems []string) {
	for _, problem := range problems {
		if !slices.Contains(p.reported, problem) {
			fmt.Fprintf(p.stderr, "klogfs: %s\n", escape(problem, p.opts.ASCII))
		}
	}
	p.reported = problems
}

// reportOffline says why the first partition has gone offline. In an outage, all have the same reason.
func (p *printer) reportOffline(s *activity.Sample) {
	i := slices.IndexFunc(s.Partitions, func(part activity.Partition) bool { return part.Offline != "" })
	if i >= 0 && !p.hadOffline {
		part := &s.Partitions[i]
		fmt.Fprintf(p.stderr, "klogfs: %s\n", escape(fmt.Sprintf("%s-%d is offline: %s", part.Topic, part.Number, part.Offline), p.opts.ASCII))
	}
	p.hadOffline = i >= 0
}

func (p *printer) printRows() error {
	now := p.table.sample.Started.Add(p.table.sample.Elapsed).UTC().Format(time.RFC3339)
	if e := p.table.sample.Endpoint; e != nil { // scripts read the fields of stdout
		fmt.Fprintf(p.stderr, "klogfs: %s\n", strings.Join(endpointStatus(e), ", "))
	}
	for _, r := range p.table.list(&p.opts, nil) {
		if p.opts.JSON {
			if err := printJSON(p.out, now, r); err != nil {
				return err
			}
			continue
		}
		topic := strings.ReplaceAll(escape(r.Topic, true), " ", `\x20`) // a space would begin another field
		partition := "all"
		if r.part != nil {
			partition = strconv.Itoa(int(r.Partition))
		}
		fmt.Fprintf(p.out, plainLine, now, topic, partition, exact(r.in), exact(r.inBytes), exact(r.out), exact(r.outBytes),
			exact(r.commits), exact(r.size), exact(r.lag), exact(r.mirrorLag), r.state)
	}
	return nil
}

// exact returns a figure without a unit. Only small ones have decimals.
func exact(v float64) string {
	switch {
	case !known(v):
		return "-"
	case v < 100:
		return strconv.FormatFloat(math.Round(v*100)/100, 'f', -1, 64)
	}
	return strconv.FormatFloat(v, 'f', 0, 64)
}
