package mirror

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"klogfs/internal/backup"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/layout"
)

// incomplete is the message for the error of settingsProblem.
const incomplete = "the copy is incomplete"

// notices returns the log for what a good run says each time on some clusters.
func (o Options) notices() *slog.Logger {
	if o.Quiet {
		return slog.New(slog.DiscardHandler)
	}
	return o.Log
}

// logUnselected logs the topics of the store that are no longer copied. Their commits can't wait for records that never come.
func (f *topicFollower) logUnselected() {
	const message = "topics of the copy aren't selected, and stay as they are"
	followed := func(name string) bool { return f.opts.Topics.Has(name) || name == naming.GroupsTopic }
	left := slices.DeleteFunc(slices.Sorted(maps.Keys(f.store.TopicIDs())), followed)
	if len(left) == 0 {
		return
	}
	which := []any{slog.Int("topics", len(left)), slog.String("first", left[0])}
	if f.bucket == nil {
		f.opts.Log.Info(message, which...)
		return
	}
	log := f.opts.notices()
	if slices.ContainsFunc(left, f.upToDate.lastRun().Follows) { // this is news
		log = f.opts.Log
	}
	log.Warn(message+": groups can get ahead of them, and a restore moves those back to the end of the copy", which...)
}

// warn logs lasting reasons why fields of the description can't be read. The records are worth copying without them.
func (d *describer) warn(failed map[string]error) {
	if !d.opts.Once { // whose result has the problem
		d.conditions.Report(d.opts.Log, slog.LevelWarn, incomplete, d.settingsProblem())
	}
	for _, name := range slices.Concat(slices.Sorted(maps.Keys(failed)), slices.Collect(maps.Keys(d.last.Outdated))) {
		cause := failed[name]
		if cause != nil && name == backup.TopicsField && d.settingsProblem() != nil {
			continue
		}
		if !cluster.IsTemporary(cause) || d.opts.Once || d.last.Outdated[name] != "" {
			d.conditions.Report(d.logFor(name, cause), slog.LevelWarn, fmt.Sprintf("can't update %s in %s", name, layout.ClusterFile), cause)
		}
	}
}

// logFor returns the log for a field that can't be read. A refusal is routine, unless the field could be read until now.
func (d *describer) logFor(field string, cause error) *slog.Logger {
	isNew := d.last.ClusterID != "" && d.last.Outdated[field] == ""
	if field == backup.TopicsField || isRefusal(cause) && !isNew {
		return d.opts.notices()
	}
	return d.opts.Log
}

// warnOfUnsaved logs what the cluster has, but a restore won't bring back.
func (d *describer) warnOfUnsaved(s *cluster.Settings) {
	var users, acls []string
	for _, u := range s.SCRAMUsers {
		users = append(users, u.Name)
	}
	for _, a := range s.ACLs {
		if a.IsIncomplete() {
			acls = append(acls, a.String())
		}
	}
	report := func(what string, names []string, format string) {
		const most = 10
		if names = slices.Compact(names); len(names) > most {
			names = append(names[:most], fmt.Sprintf("and %d more", len(names)-most))
		}
		var cause error
		if len(names) > 0 {
			cause = fmt.Errorf(format, strings.Join(names, ", "))
		}
		d.conditions.Report(d.opts.notices(), slog.LevelWarn, "the mirror lacks "+what, cause)
	}
	report("SCRAM passwords", users, "brokers never send those of %s: keep them for klogfs restore --scram-passwords")
	report("parts of ACLs", acls, "they are UNKNOWN in %s")
	report("dynamic configuration", slices.Clone(s.UnsavedConfigs), "after a restore, set it again with kafka-configs.sh: %s")
}
