package consumer

import (
	"fmt"
	"maps"
	"slices"
	"time"
	"weak"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/serve/group/assignor"
	"klogfs/internal/source"
)

// A subscription is shared by all members of a group that ask for the same topics.
type subscription struct {
	// Subscription has those of the topics that exist. Its map is nil until they are looked up.
	assignor.Subscription
	key string
	// names is sorted. pattern may be nil.
	names   []string
	pattern *pattern
	members int
}

// subscriptionAfter returns a member's subscription after a heartbeat. before is nil if the member joins.
func (g *Group) subscriptionAfter(
	before *subscription, req *kmsg.ConsumerGroupHeartbeatRequest, catalog *source.Catalog,
) (*subscription, *refusal) {
	names := req.SubscribedTopicNames
	expression := text(req.SubscribedTopicRegex)
	if before != nil && names == nil && req.SubscribedTopicRegex == nil {
		return before, nil
	}
	if before != nil && names == nil {
		names = before.names
	}
	if before != nil && req.SubscribedTopicRegex == nil {
		expression = before.expression()
	}
	s, err := g.subscriptionTo(names, expression)
	if err != nil {
		return nil, &refusal{kerr.InvalidRegularExpression, err.Error()}
	}
	if s.pattern != nil && s.pattern.subscriptions == 0 {
		s.pattern.match(catalog, nil)
	}
	if s.members == 0 {
		s.resolve(catalog)
	}
	return s, nil
}

// subscriptionTo returns one of the group's subscriptions, or else a new one that has no members.
func (g *Group) subscriptionTo(names []string, expression string) (_ *subscription, err error) {
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	key := fmt.Sprintf("%q%q", expression, names)
	if g.subscriptions[key] != nil {
		return g.subscriptions[key], nil
	}
	names = slices.Clone(names) // without the room of repeated ones
	s := &subscription{key: key, names: names, pattern: g.patterns[expression]}
	if s.pattern == nil && expression != "" {
		s.pattern, err = compile(expression)
	}
	return s, err
}

// subscribe counts one more member of a subscription.
func (g *Group) subscribe(s *subscription) {
	s.members++
	if s.members > 1 {
		return
	}
	g.subscriptions[s.key] = s
	if s.pattern == nil {
		return
	}
	s.pattern.subscriptions++
	if s.pattern.subscriptions == 1 {
		g.patterns[s.pattern.expression] = s.pattern
		g.writePattern(s.pattern)
	}
}

func (g *Group) unsubscribe(s *subscription) {
	s.members--
	if s.members > 0 {
		return
	}
	delete(g.subscriptions, s.key)
	if s.pattern == nil {
		return
	}
	s.pattern.subscriptions--
	if s.pattern.subscriptions == 0 {
		delete(g.patterns, s.pattern.expression)
		g.write(g.records.PatternRemoval(s.pattern.expression))
	}
}

func (g *Group) writePattern(p *pattern) {
	g.write(g.records.Pattern(p.expression, p.topics, time.Now()))
}

// followTopics notices topics that were created, grown or deleted, also while the server was down. It returns the catalog.
func (g *Group) followTopics() *source.Catalog {
	catalog := g.Catalog()
	previous := g.resolved.Value()
	if catalog == previous {
		return catalog
	}
	g.resolved = weak.Make(catalog)
	for _, p := range g.patterns {
		if p.match(catalog, previous) {
			g.writePattern(p)
		}
	}
	changed := false
	for _, s := range g.subscriptions {
		changed = s.resolve(catalog) || changed
	}
	if changed && !g.targetsFit() {
		g.raiseEpoch()
	}
	return catalog
}

// resolve looks up the topics, and reports whether they have changed.
func (s *subscription) resolve(catalog *source.Catalog) (changed bool) {
	found := map[assignor.TopicID]int32{}
	for _, name := range s.topics() {
		if t := catalog.ByName[name]; t != nil {
			found[t.ID] = int32(len(t.Logs))
		}
	}
	changed = s.Partitions == nil || !maps.Equal(s.Partitions, found)
	s.Partitions = found
	return changed
}

// topics returns the names, and the topics that the regular expression matches.
func (s *subscription) topics() []string {
	if s.pattern == nil {
		return s.names
	}
	return slices.Concat(s.names, s.pattern.topics)
}

func (s *subscription) expression() string {
	if s.pattern == nil {
		return ""
	}
	return s.pattern.expression
}

// share returns about how much of the subscription's memory falls to each member.
func (s *subscription) share() int {
	const topicBytes = 64
	size := len(s.key) + topicBytes*(len(s.names)+len(s.Partitions))
	if s.pattern != nil {
		size += s.pattern.bytes
	}
	return size / max(s.members, 1)
}
