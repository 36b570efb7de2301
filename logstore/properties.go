package logstore

import (
	"log/slog"
	"maps"
	"slices"

	"klogfs/internal/base/usertext"
	"klogfs/logstore/config"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
)

// serverProperties are those that a store was opened with, and those that its marker files remember. They are immutable:
// new ones replace them.
type serverProperties struct {
	// given is Options.Config in the user's units.
	given config.Server
	// found has what each log directory remembered. They differ after a crash during a start, or if one is new.
	found map[*logdir.Dir]config.Server
	// saved is what they remembered together, and toSave what they must remember from now on.
	saved, toSave config.Server
	// effective is what applies, in milliseconds.
	effective config.Server
}

func newProperties(given config.Server, found map[*logdir.Dir]config.Server) *serverProperties {
	saved := config.Remembered(slices.Collect(maps.Values(found))...)
	all := config.NotGivenAgain(saved, given)
	maps.Copy(all, given)
	return &serverProperties{given: given, found: found, saved: saved, toSave: config.Remembered(all), effective: all.InMilliseconds()}
}

// serverConfig returns the server properties that apply. The caller must not change them.
func (s *Store) serverConfig() config.Server { return s.properties.Load().effective }

// recallProperties applies the properties in the marker file of a log directory.
func (s *Store) recallProperties(d *logdir.Dir, saved config.Server) {
	old := s.properties.Load()
	if maps.Equal(old.found[d], saved) {
		return
	}
	found := map[*logdir.Dir]config.Server{}
	maps.Copy(found, old.found)
	found[d] = saved
	s.properties.Store(newProperties(old.given, found))
	if d.Own { // no log is open yet
		s.logs.Expiration = s.serverConfig().Number(config.ProducerIDExpiration)
	}
	for name, record := range s.catalog.records() {
		s.configure(record.Config, s.catalog.partitionsOf(name)...)
	}
}

// The keys of the cleanup policy.
const (
	topicPolicyKey  = "cleanup.policy"
	serverPolicyKey = "log.cleanup.policy"
)

// passPolicyToTopics makes a remembered compaction the own policy of the topics that have had it, and forgets it. Compaction
// keeps their records from retention, but would delete records of later topics. The next marker files save both changes at once.
func (s *Store) passPolicyToTopics() {
	p := s.properties.Load()
	policy := config.NotGivenAgain(p.saved, p.given)[serverPolicyKey]
	if !config.Compacts(policy) {
		return
	}
	for name, record := range s.catalog.records() {
		if _, hasOwn := record.Config[topicPolicyKey]; hasOwn {
			continue
		}
		record.Config = withPolicy(record.Config, policy)
		record.RememberedPolicy = true
		s.catalog.setRecord(name, record)
		s.keptCompacted = append(s.keptCompacted, name)
	}
	found := map[*logdir.Dir]config.Server{}
	for d, saved := range p.found {
		found[d] = config.NotGivenAgain(saved, config.Server{serverPolicyKey: policy})
	}
	s.properties.Store(newProperties(p.given, found))
}

// keepRememberedPolicy keeps the policy of passPolicyToTopics in a topic's new settings, until the user names that key. Programs
// that replace all settings have never had to give it.
func keepRememberedPolicy(record *layout.Topic, named, old map[string]string) {
	if _, isNamed := named[topicPolicyKey]; isNamed {
		record.RememberedPolicy = false
	}
	if record.RememberedPolicy {
		record.Config = withPolicy(record.Config, old[topicPolicyKey])
	}
}

func withPolicy(settings map[string]string, policy string) map[string]string {
	all := map[string]string{topicPolicyKey: policy}
	maps.Copy(all, settings)
	return all
}

// limitSavedPolicy keeps a single command from turning on compaction for good. It may be meant for one topic, and at the
// next start, the cleaner would delete records of the others. So the store remembers only that the policy lacks delete.
func (s *Store) limitSavedPolicy() {
	p := *s.properties.Load()
	if !s.opts.ByHand || !config.Compacts(p.toSave[serverPolicyKey]) || config.Compacts(p.saved[serverPolicyKey]) {
		return
	}
	for _, record := range s.catalog.records() {
		if _, hasOwn := record.Config[topicPolicyKey]; !hasOwn {
			p.toSave = maps.Clone(p.toSave)
			p.toSave[serverPolicyKey] = ""
			s.properties.Store(&p)
			return
		}
	}
}

// propertyNotices tells which properties apply although they weren't given, and which no longer do.
func (s *Store) propertyNotices() (notices []string) {
	p := s.properties.Load()
	if recalled := config.NotGivenAgain(p.saved, p.given); len(recalled) > 0 {
		notices = append(notices, "remembered from an earlier start, until given again: "+config.ListProperties(recalled))
	}
	if !s.Writable() {
		return notices
	}
	if len(s.keptCompacted) > 0 {
		notices = append(notices, "log.cleanup.policy=compact of an earlier start doesn't apply to new topics, "+
			"and is now the own cleanup.policy of these: "+usertext.Summary(s.keptCompacted))
	}
	if forgotten := config.NotGivenAgain(p.saved, p.toSave); len(forgotten) > 0 {
		notices = append(notices, "replaced by a value that keeps less, and no longer remembered: "+config.ListProperties(forgotten))
	}
	if s.markersOutdated.Load() && !maps.Equal(p.saved, p.toSave) {
		notices = append(notices, "warning: the disk is too full to remember the server properties: give them again at the next start")
	}
	return notices
}

// retryMarkers writes the marker files if they lack the server properties or the end of a wait.
func (s *Store) retryMarkers() {
	if !s.markersOutdated.Load() {
		return
	}
	s.changing.Lock()
	defer s.changing.Unlock()
	s.conditions.Report(s.log, slog.LevelWarn, "the store's settings can't be saved", s.writeMarkers(s.catalog.records()))
}
