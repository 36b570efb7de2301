package mirror

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"klogfs/internal/kafka/cluster"
	"klogfs/logstore/condition"
	"klogfs/logstore/config"
	"klogfs/logstore/layout"
)

// Description is the content of layout.ClusterFile.
type Description struct {
	ClusterID string `json:"clusterId"`
	cluster.Settings
	Topics map[string]TopicDescription `json:"topics"`
	// Outdated has the reasons why some of the other fields couldn't be read the last time, by their names.
	Outdated map[string]string `json:"outdated,omitempty"`
}

// TopicDescription describes a topic as the cluster has it.
type TopicDescription struct {
	ID                string `json:"topicId"`
	Partitions        int    `json:"partitions"`
	ReplicationFactor int    `json:"replicationFactor"`
	// Config has the keys that were set for the topic. It is nil if they have never been read.
	Config map[string]string `json:"config"`
}

// describer saves the configuration of the cluster. It also compacts the logs, each time just after it has checked
// that the cluster still compacts them. Only one goroutine at a time uses it.
type describer struct {
	*Mirror
	last       Description
	conditions condition.Tracker
	// denied has the settings that aren't asked for until a time, because a broker logs an error for each attempt.
	denied      map[string]error
	deniedUntil time.Time
}

func newDescriber(m *Mirror) *describer {
	d := &describer{Mirror: m}
	m.readJSON(layout.ClusterFile, &d.last)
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
				d.failures.set("save the configuration", err)
			}
			pause = max(least, time.Duration(len(set.byName))*perTopic)
		}
	}
	return ctx.Err()
}

func (d *describer) update(ctx context.Context) error {
	next := Description{ClusterID: d.cluster.ID(), Settings: d.last.Settings, Topics: map[string]TopicDescription{}, Outdated: map[string]string{}}
	failed := d.readSettings(ctx, &next.Settings)
	settings, err := d.readTopics(ctx, next.Topics, failed)
	if err != nil {
		return err
	}
	for name, settings := range settings {
		err = cmp.Or(err, d.store.Configure(name, next.Topics[name].ID, settings))
	}
	if err == nil {
		confirmed := append(slices.Sorted(maps.Keys(settings)), layout.GroupsTopic, layout.TransactionsTopic)
		d.failures.set("compact", d.store.Clean(ctx, confirmed))
	}
	for name, cause := range failed {
		next.Outdated[name] = cause.Error()
	}
	d.warn(failed)
	d.warnOfUnsaved(&next.Settings)
	d.last = next
	file, encoding := json.MarshalIndent(next, "", "  ")
	if encoding != nil {
		return encoding
	}
	if len(file) >= layout.MaxFileSize {
		return fmt.Errorf("%s would have %d bytes, more than a restore reads: spread the topics over several mirrors", layout.ClusterFile, len(file))
	}
	return cmp.Or(err, d.store.DeleteExpired(), d.store.ReplaceFile(layout.ClusterFile, append(file, '\n')))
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
// read, it adds the reason to failed.
func (d *describer) readTopics(ctx context.Context, topics map[string]TopicDescription, failed map[string]error) (map[string]map[string]string, error) {
	for name, id := range d.store.TopicIDs() {
		if d.last.Topics[name].ID == id {
			topics[name] = d.last.Topics[name] // it may no longer be selected
		}
	}
	copied, configs := d.topics.Load().byName, map[string]cluster.TopicConfig{}
	settings := map[string]map[string]string{}
	err := d.cluster.TopicConfigs(ctx, slices.Sorted(maps.Keys(copied)), func(name string, c cluster.TopicConfig) {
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
			c.Own, failed["topics"] = topics[name].Config, cmp.Or(failed["topics"], c.Err)
		}
		topics[name] = TopicDescription{t.ID, len(copied[name].replicas), t.ReplicationFactor, c.Own}
	}
	return settings, nil
}

// warn logs lasting reasons why fields of the description can't be read. The records are worth copying without them.
func (d *describer) warn(failed map[string]error) {
	for _, name := range slices.Concat(slices.Sorted(maps.Keys(failed)), slices.Collect(maps.Keys(d.last.Outdated))) {
		if cause := failed[name]; !cluster.IsTemporary(cause) || d.opts.Once || d.last.Outdated[name] != "" {
			d.conditions.Report(d.opts.Log, slog.LevelWarn, fmt.Sprintf("can't update %s in %s", name, layout.ClusterFile), cause)
		}
	}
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
		d.conditions.Report(d.opts.Log, slog.LevelWarn, "the mirror lacks "+what, cause)
	}
	report("SCRAM passwords", users, "brokers never send those of %s: keep them for klogfs restore --scram-passwords")
	report("parts of ACLs", acls, "they are UNKNOWN in %s")
	report("dynamic configuration", slices.Clone(s.UnsavedConfigs), "after a restore, set it again with kafka-configs.sh: %s")
}

// settingsFor returns the configuration for the copy of a topic.
func settingsFor(name string, c cluster.TopicConfig) map[string]string {
	if c.Err != nil && (name == layout.GroupsTopic || name == layout.TransactionsTopic) {
		return map[string]string{"cleanup.policy": "compact"} // as in every cluster
	}
	return config.FromCluster(c.Own, c.Inherited)
}
