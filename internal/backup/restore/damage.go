package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"klogfs/internal/kafka/naming"
	"klogfs/logstore/check"
	"klogfs/logstore/layout"
)

// ErrDamaged is returned if the backup is damaged. Options.Damaged was called for each place.
var ErrDamaged = errors.New("the backup is damaged")

// stepCheck is the step of Options.Progress in which the backup is checked.
const stepCheck = "check"

// problem is damage in a file of the log directory itself.
type problem struct{ file, text string }

// checkedFirst is the size up to which all batches of a bucket are checked before any is copied, if the cache has room for them.
const checkedFirst = 1 << 30

// verify checks the backup. It reads all batches, unless Options.Quick applies.
func (r *restore) verify(ctx context.Context) error {
	r.report.Verified = r.Verify || r.SkipDamage || !r.report.Shared || !r.Quick
	if r.Verify || r.SkipDamage {
		r.warnOfSmallCache(r.report.Bytes)
	}
	if r.verifiesCopies() {
		return r.checkBesideCopies(ctx)
	}
	return r.check(ctx, r.report.Verified)
}

// checkBesideCopies reads no records of the topics that are copied, and all of the internal ones.
func (r *restore) checkBesideCopies(ctx context.Context) error {
	isRead := func(name string) bool {
		return name == layout.MetadataTopic || isInternal(name) && r.byOldName[name] != nil
	}
	isCopied := func(name string) bool { return r.byOldName[name] != nil && !isRead(name) }
	return r.runChecks(ctx, check.Options{Quick: true, Topics: isCopied}, check.Options{Gaps: true, Topics: isRead})
}

// verifiesCopies reports whether the batches are verified in the copies instead, so that they are downloaded only once.
// A small backup stays in the bucket's cache, and gets the full check.
func (r *restore) verifiesCopies() bool {
	return r.Medium.IsBucket() && !r.DryRun && !r.Verify && !r.SkipDamage && r.report.Bytes > min(checkedFirst, r.CacheBytes/2)
}

// check reports the damage of the backup. Unless all is set, it reads only the ends of the segments.
func (r *restore) check(ctx context.Context, all bool) error {
	return r.checkTopics(ctx, all, func(*topic) bool { return true })
}

// checkTopics is like check, but reads only the logs of some topics.
func (r *restore) checkTopics(ctx context.Context, all bool, wanted func(*topic) bool) error {
	checked := map[string]bool{layout.MetadataTopic: true}
	for name, t := range r.byOldName {
		checked[name] = wanted(t)
	}
	return r.runChecks(ctx, check.Options{Quick: !all, Gaps: true, Topics: func(name string) bool { return checked[name] }})
}

// find returns the findings of some checks. Each of them looks at the files of the log directory itself.
func (r *restore) find(ctx context.Context, checks []check.Options) (findings []check.Finding, _ error) {
	progress, end := r.Progress(stepCheck)
	defer end()
	seen := map[check.Finding]bool{}
	for _, opts := range checks {
		opts.Disk = r.Medium.Disk()
		opts.Progress = progress
		opts.Found = func(f check.Finding) {
			if !seen[f] {
				findings = append(findings, f)
			}
			seen[f] = true
		}
		if _, err := check.Run(ctx, r.store.LogDirs(), opts); err != nil {
			return nil, err
		}
	}
	return findings, nil
}

// runChecks reports the damage that some checks find.
func (r *restore) runChecks(ctx context.Context, checks ...check.Options) error {
	findings, err := r.find(ctx, checks)
	if err := cmp.Or(r.Medium.Failure(), err); err != nil {
		return err
	}
	r.checked = true
	findings = append(findings, r.damagedObjects()...)
	var rebuilt []string
	for _, f := range r.addOwnFindings(findings) {
		if p := r.partOf(&f); f.Derived() && f.Damage && p != nil {
			rebuilt = append(rebuilt, f.Path())
		}
		r.handle(&f)
	}
	if r.report.Damage > 0 && !r.SkipDamage {
		return ErrDamaged
	}
	warnOf(r.Warn, rebuilt, "rebuilding damaged indexes: %s")
	return nil
}

// checkMarkers returns ErrDamaged if the file with the topics of a store can't be parsed. No store opens then.
func checkMarkers(opts Options) error {
	for _, dir := range opts.Backup {
		file, err := layout.ReadFile(opts.Medium.Disk(), filepath.Join(dir, layout.MarkerFile))
		if err != nil {
			continue // there needn't be one, and the store reports other errors
		}
		if _, err := layout.ParseStoreMetadata(file); err != nil {
			opts.Damaged(check.Finding{
				LogDir: dir, File: layout.MarkerFile, Segment: -1, Position: -1, Damage: true,
				Problem: fmt.Sprintf("%v: to restore the records without the topics' configuration, first move this file away", err),
			})
			return ErrDamaged
		}
	}
	return nil
}

// addOwnFindings adds the damage that a check doesn't find.
func (r *restore) addOwnFindings(findings []check.Finding) []check.Finding {
	damaged := map[string]bool{}
	for _, f := range findings {
		if f.Damage && !f.Derived() && r.isRestored(&f) {
			damaged[cmp.Or(f.TopicPartition, f.File)] = true
		}
	}
	add := func(dir, partition, file, text string) {
		findings = append(findings, check.Finding{
			LogDir: dir, TopicPartition: partition, File: file, Segment: -1, Position: -1, Problem: text, Damage: true,
		})
	}
	for _, p := range r.damage {
		if !damaged[p.file] {
			add(r.store.LogDirs()[0], "", p.file, p.text)
		}
	}
	for _, p := range r.parts {
		switch name := p.origin().String(); {
		case p.source == nil && (damaged[name] || r.fragment != nil):
		case p.source == nil:
			add(r.store.LogDirs()[0], name, "", "the backup doesn't have this partition")
		case p.source.TopicID() != "" && p.source.TopicID() != p.topic.id:
			add(p.source.LogDir(), name, layout.PartitionMetadataFile, fmt.Sprintf("it has ID %s, but the topic has %s: the records are from another topic with this name", p.source.TopicID(), p.topic.id))
		}
	}
	return findings
}

// partOf returns the partition of a finding, or nil if it isn't restored from that log directory.
func (r *restore) partOf(f *check.Finding) *part {
	tp, _ := layout.ParseTopicPartition(f.TopicPartition) // no partition has the zero value
	if p := r.partFrom(tp.Topic, tp.Partition); p != nil && (p.source == nil || p.source.LogDir() == f.LogDir) {
		return p
	}
	return nil
}

// isRestored reports whether a finding is about a log directory itself, or about a replica that the restore reads.
func (r *restore) isRestored(f *check.Finding) bool {
	tp := naming.TopicPartition{Topic: layout.MetadataTopic}
	if f.TopicPartition != tp.String() {
		return f.TopicPartition == "" || r.partOf(f) != nil
	}
	p, err := r.store.FindPartition(tp)
	return err != nil || p.LogDir() == f.LogDir
}

// handle decides what a finding means for the restore.
func (r *restore) handle(f *check.Finding) {
	p := r.partOf(f)
	switch {
	case !r.isRestored(f):
	case f.Derived() && p != nil:
		base, _, _ := layout.ParseSegmentFile(f.File)
		p.log.Distrust(base)
	case f.Uncertain():
		r.Warn(fmt.Sprintf("can't tell whether the logs are complete: %s: %s", f.Path(), f.Problem))
	case f.Derived() || !f.Damage:
	case p != nil && f.Segment >= 0 && !p.log.Includes(f.Segment, f.Position):
		r.Warn(fmt.Sprintf("damage after the cut, which isn't restored: %s at position %d: %s", f.Path(), f.Position, f.Problem))
	default:
		r.report.Damage++
		if r.SkipDamage {
			r.skipped[f.Path()] = true
		}
		r.Damaged(*f)
		if p == nil {
			r.damaged = append(r.damaged, f.Path())
			return
		}
		r.damaged = append(r.damaged, p.Topic)
		p.log.SkipDamage()
	}
}
