package mirror

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"klogfs/internal/backup"
	"klogfs/internal/base/lasting"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source/status"
	"klogfs/logstore/config"
	"klogfs/logstore/layout"
)

// describer saves the configuration of the cluster. It also compacts the logs, each time just after it has checked
// that the cluster still compacts them. Only one goroutine at a time uses it.
type describer struct {
	*Mirror
	last backup.Description
	// written has the topics as the file has them.
	written    map[string]backup.TopicDescription
	conditions lasting.Tracker
	// denied has the settings that aren't asked for until a time, because a broker logs an error for each attempt.
	denied      map[string]error
	deniedUntil time.Time
	// announced has the pending changes that this run has logged.
	announced map[status.Change]bool
}

func newDescriber(m *Mirror) *describer {
	d := &describer{Mirror: m}
	m.readJSON(layout.ClusterFile, &d.last)
	d.written = d.last.Topics
	m.described.Store(d.last.ClusterID != "")
	return d
}

// readJSON reads a file that the last run has written. The mirror can do without it.
func (m *Mirror) readJSON(name string, v any) {
	file, err := m.store.ReadFile(name)
	if err == nil {
		err = json.Unmarshal(file, v)
	}
	if layout.IgnoreMissing(err) != nil {
		m.opts.Log.Warn("ignoring "+name+" of the last run", slog.Any("cause", err))
	}
}

func (d *describer) run(ctx context.Context) error {
	const least, perTopic = 15 * time.Second, 10 * time.Millisecond
	for pause := 100 * time.Millisecond; sleep(ctx, pause, nil); {
		if set := d.topics.Load(); set != nil {
			if err := d.update(ctx); ctx.Err() == nil {
				d.failures.set(configTask, err)
			}
			pause = max(least, time.Duration(len(set.byName))*perTopic)
		}
		d.warnOfPending() // also if the cluster doesn't answer
	}
	return ctx.Err()
}

// finish is the last update of a single run. It tries again after temporary errors, because no later update will.
func (d *describer) finish(ctx context.Context) error {
	const longest = 10 * time.Second
	pauses := cluster.Backoff{First: firstPause, Most: 2 * time.Second}
	for begun := time.Now(); ; {
		err := d.update(ctx)
		err = cmp.Or(d.settingsProblem(), err)
		if !cluster.IsTemporary(err) || time.Since(begun) > longest || !sleep(ctx, pauses.Next(), nil) {
			return err
		}
	}
}

// noteTried lets a new backup in a bucket get its first state.
func (d *describer) noteTried(ctx context.Context) {
	if ctx.Err() == nil && !d.described.Swap(true) && d.bucket != nil {
		d.advanced.send()
	}
}

func (d *describer) update(ctx context.Context) error {
	defer d.noteTried(ctx)
	begun := time.Now().Truncate(time.Millisecond)
	next := backup.Description{
		ClusterID: d.cluster.ID(),
		Settings:  d.last.Settings,
		Topics:    map[string]backup.TopicDescription{},
		Outdated:  map[string]string{},
	}
	var failed map[string]error
	var reading sync.WaitGroup
	reading.Go(func() { failed = d.readSettings(ctx, &next.Settings) })
	unsaved := map[string]error{}
	settings, err := d.readTopics(ctx, next.Topics, unsaved)
	reading.Wait()
	if err := cmp.Or(err, ctx.Err()); err != nil { // a canceled request says nothing about the cluster
		return err
	}
	if len(unsaved) > 0 {
		failed[backup.TopicsField] = unsaved[slices.Min(slices.Collect(maps.Keys(unsaved)))]
	}
	for name, settings := range settings {
		unsaved[name] = d.configure(name, next.Topics[name].ID, settings)
		err = cmp.Or(err, unsaved[name])
	}
	for name, cause := range failed {
		next.Outdated[name] = cause.Error()
	}
	saving := d.save(next, unsaved) // before the compaction, which can take long
	if err == nil && saving == nil {
		d.settingsRead.Store(&begun)
	}
	confirmed := append(slices.Sorted(maps.Keys(settings)), naming.GroupsTopic, naming.TransactionsTopic)
	if err == nil {
		err = d.applyDue(confirmed)
	}
	d.warnOfPending()
	if err == nil && !d.bucket.isFirstCopy() {
		d.failures.set("compact", d.store.Clean(ctx, confirmed))
	}
	d.warn(failed)
	d.warnOfUnsaved(&next.Settings)
	d.last = next
	return cmp.Or(err, d.gate.pass(d.store.DeleteExpired), saving)
}

// configure replaces the configuration of a topic's copy.
func (m *Mirror) configure(name, id string, settings map[string]string) error {
	return m.gate.pass(func() error { return m.store.Configure(name, id, settings) })
}

// save writes a description, and records whose settings are saved now. unsaved has the result so far for each topic.
func (d *describer) save(next backup.Description, unsaved map[string]error) error {
	err := d.write(next)
	if err == nil {
		d.written = next.Topics
	}
	for name, reason := range unsaved {
		onDisk := d.written[name]
		if onDisk.ID != next.Topics[name].ID || onDisk.Config == nil || !maps.Equal(onDisk.Config, next.Topics[name].Config) {
			reason = cmp.Or(reason, err)
		}
		d.unsaved.set(name, reason)
	}
	return err
}

func (d *describer) write(next backup.Description) error {
	file, err := json.MarshalIndent(next, "", "  ")
	if err != nil {
		return err
	}
	if len(file) >= layout.MaxFileSize {
		return fmt.Errorf("%s would have %d bytes, more than a restore reads: spread the topics over several mirrors", layout.ClusterFile, len(file))
	}
	return d.gate.pass(func() error { return d.store.ReplaceFile(layout.ClusterFile, append(file, '\n')) })
}

// readSettings updates settings, and returns the errors of those that can't be read.
func (d *describer) readSettings(ctx context.Context, s *cluster.Settings) map[string]error {
	if now := time.Now(); now.After(d.deniedUntil) {
		d.denied, d.deniedUntil = map[string]error{}, now.Add(10*time.Minute)
	}
	d.cluster.ReadSettings(ctx, s, d.denied)
	failed := maps.Clone(d.denied)
	maps.DeleteFunc(d.denied, func(_ string, err error) bool { return !cluster.LacksACL(err) })
	return failed
}

// readTopics describes the topics of the store, and returns the configurations for their copies. If one can't be
// read, it adds the reason to unsaved.
func (d *describer) readTopics(
	ctx context.Context, topics map[string]backup.TopicDescription, unsaved map[string]error,
) (map[string]map[string]string, error) {
	for name, id := range d.store.TopicIDs() {
		if d.last.Topics[name].ID == id {
			topics[name] = d.last.Topics[name] // it may no longer be selected
		}
	}
	copied, configs := d.topics.Load().byName, map[string]cluster.TopicConfig{}
	settings := map[string]map[string]string{}
	err := d.readConfigs(ctx, slices.Sorted(maps.Keys(copied)), func(name string, c cluster.TopicConfig) {
		if c.Err == nil {
			settings[name] = settingsFor(name, c)
		}
		c.Inherited = nil // too large to keep for all topics
		configs[name] = c
	})
	if err != nil {
		return nil, err
	}
	// The answers go by name. Later metadata tells whether they were about the same topics of the same cluster.
	meta, err := d.cluster.Metadata(ctx)
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		t, c := meta.Topics[name], configs[name]
		if t.Err != nil || t.ID != copied[name].ID || c.Err == nil && !d.isOwnConfig(name, copied[name], settings[name]) {
			delete(settings, name)
			continue
		}
		if c.Err != nil {
			c.Own = topics[name].Config
			unsaved[name] = unreadError{c.Err}
		}
		topics[name] = backup.TopicDescription{
			ID: t.ID, Partitions: len(copied[name].replicas), ReplicationFactor: t.ReplicationFactor, Config: c.Own,
		}
	}
	return settings, nil
}

// settingsFor returns the configuration for the copy of a topic.
func settingsFor(name string, c cluster.TopicConfig) map[string]string {
	if c.Err != nil && hasKnownSettings(name) {
		return map[string]string{"cleanup.policy": "compact"} // as in every cluster
	}
	return config.FromCluster(c.Own, c.Inherited)
}
