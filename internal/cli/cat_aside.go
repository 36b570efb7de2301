package cli

import (
	"errors"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"klogfs/internal/backup/aside"
	"klogfs/internal/base/location"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/schema/registry"
	"klogfs/internal/search"
	"klogfs/internal/source"
	"klogfs/internal/source/local"
	"klogfs/internal/source/mounted"
	"klogfs/internal/source/open"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
)

// pointToSetAside warns if a search of a mirror would have found records that the cluster has deleted early.
func pointToSetAside(c *cli.Context, s source.Source, opts *search.Options) {
	entries := slices.DeleteFunc(listSetAside(c, s), func(e aside.Entry) bool { return !concerns(opts, e) })
	for _, line := range aside.Advise(entries) {
		warn(c, "%s", line)
	}
}

// pointToDeletedTopic says where a mirror has set a topic aside, if err says that the topic doesn't exist.
func pointToDeletedTopic(c *cli.Context, s source.Source, err error) {
	unknown, ok := errors.AsType[*search.UnknownTopicError](err)
	if !ok {
		return
	}
	for _, dir := range s.Info().LogDirs {
		entries, _ := diskOf(s).ListDirs(dir) // the user of a mount may have no access
		for _, e := range entries {
			_, isAside := layout.ParseAsideName(e.Name)
			if isAside && strings.HasPrefix(e.Name, unknown.Name+"-0.") {
				copied := location.Show(filepath.Join(dir, e.Name))
				note(c, "the mirror has set %s aside: give %s as the source", unknown.Name, usertext.ShellPath(copied))
			}
		}
	}
}

// pointToBucket says how to get past a lost object. raw/ of a mount has the same error for that as for an outage, so it can't be skipped.
func pointToBucket(c *cli.Context, s source.Source, out *catOutput) {
	if out.hasReportedEIO.Load() && isMountOfBucket(s) {
		note(c, "the mount's log has the cause of an input/output error; to skip lost objects, give --on-corrupt skip %s as the source, "+
			"with the mount's --key-file and --as-of", usertext.ShellPath(location.Join(s.Info().LogDirs)))
	}
}

func isMountOfBucket(s source.Source) bool {
	_, isMount := s.(*mounted.Mount)
	return isMount && slices.ContainsFunc(location.Addresses(s.Info().LogDirs), location.IsBucket)
}

// listSetAside returns what the mirror behind a source has set aside. It ignores errors: the user of a mount may have no
// access, and klogfs check reports the rest.
func listSetAside(c *cli.Context, s source.Source) (entries []aside.Entry) {
	info := s.Info()
	if isMountOfBucket(s) || info.IsSelection {
		if err := s.(*mounted.Mount).ReadSetAside(&entries); err != nil {
			return nil
		}
		return entries
	}
	for _, dir := range info.LogDirs {
		all, _ := aside.List(diskOf(s), dir)
		entries = append(entries, all...)
	}
	for i := range entries {
		for _, flag := range []string{"as-of", "trust-state-times", "key-file"} {
			if c.IsSet(flag) {
				entries[i].Flags += " --" + flag + "=" + usertext.ShellWord(c.String(flag))
			}
		}
	}
	return entries
}

// diskOf returns the disk with the log directories of a source.
func diskOf(s source.Source) disk.FS {
	if store, ok := s.(*local.Store); ok {
		return store.Disk
	}
	return disk.OS{}
}

// concerns reports whether a search may select records that were deleted early.
func concerns(opts *search.Options, e aside.Entry) bool {
	onlyNew := opts.Offsets.Last != nil && *opts.Offsets.Last == 0 || opts.Tail != nil && *opts.Tail == 0
	if onlyNew || !opts.Topics.Has(e.Topic) {
		return false
	}
	isSelected := func(s aside.Span) bool {
		from, to := opts.Offsets.From, opts.Offsets.To
		return (from == nil || *from < s.To) && (to == nil || *to > s.From) && opts.Since <= s.Last.UnixMilli()
	}
	for number, spans := range e.Spans {
		if opts.Group != nil {
			committed := opts.Group.Offsets[naming.TopicPartition{Topic: e.Topic, Partition: int32(number)}]
			spans = slices.DeleteFunc(slices.Clone(spans), func(s aside.Span) bool { return s.To <= committed })
		}
		has := func(r search.PartitionRange) bool { return int(r.First) <= number && number <= int(r.Last) }
		if (len(opts.Partitions) == 0 || slices.ContainsFunc(opts.Partitions, has)) && slices.ContainsFunc(spans, isSelected) {
			return true
		}
	}
	return false
}

// readSchemasFrom lets a registry read the schemas of a source. Those of a directory that was set aside are in the mirror
// around it. The caller must call the result when it no longer needs them.
func readSchemasFrom(c *cli.Context, schemas *registry.Registry, s source.Source) (done func()) {
	topic := c.String("schemas-topic")
	if root, ok := mirrorWithSchemas(diskOf(s), s.Info().LogDirs, topic); ok {
		var opts source.Options
		opts.Disk = diskOf(s)
		opts.MustExist = true
		opts.ReadOnly = true
		opts.Topics = func(name string) bool { return name == topic }
		opts.Log = slog.New(slog.DiscardHandler)
		if mirror, err := open.Source(c.Context, open.Address{LogDirs: []string{root}}, opts); err == nil { // else the schemas are missing
			schemas.ReadFrom(source.Schemas(mirror))
			return func() { closeSoon(mirror) }
		}
	}
	schemas.ReadFrom(source.Schemas(s))
	return func() {}
}

// mirrorWithSchemas returns the mirror that has set some log directories aside, unless they have the topic with the schemas.
func mirrorWithSchemas(d disk.FS, dirs []string, topic string) (root string, ok bool) {
	if len(dirs) != 1 {
		return "", false
	}
	if root, ok = logdir.OwningMirror(d, dirs[0]); !ok {
		return "", false
	}
	_, err := d.Stat(filepath.Join(dirs[0], naming.TopicPartition{Topic: topic}.String()))
	return root, err != nil
}
