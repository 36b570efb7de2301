package mirror

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/source/status"
)

// A poll also finds out which groups read the copied topics, because a move must not end while they do. The result is a part of
// the status, so it needs no writes of its own, and an earlier release that continues the mirror drops it. No error in this
// file keeps the mirror from catching up.

// Reasons why too little is known of a group.
var (
	errUnlisted = errors.New("no broker lists the group")
	errNoState  = errors.New("the group has members, but no state for any topic yet")
)

// permissions has what polls have learned about the user's ACLs. They don't ask again for a while, because a broker logs each denial.
type permissions struct {
	// commits and members have the refusals to tell these, by group.
	commits, members map[string]error
	// listing is the result of CheckListsAllGroups, if that is known.
	listing      error
	knowsListing bool
}

// checkListing notes if the list of groups, which had an error or nil, may be incomplete.
func (p *poll) checkListing(ctx context.Context, err error) {
	if err == nil && !p.denied.knowsListing {
		p.denied.listing = p.cluster.CheckListsAllGroups(ctx)
		p.denied.knowsListing = !cluster.IsTemporary(p.denied.listing)
	}
	if err := cmp.Or(err, p.denied.listing); err != nil {
		p.readers.Error = err.Error()
	}
}

// askForMembers describes the share groups among some groups, and those that may have members.
func (p *poll) askForMembers(ctx context.Context, names []string) map[string]cluster.Subscription {
	var asked []cluster.GroupSummary
	for _, name := range names {
		g, isListed := p.listed[name]
		if isListed && mayRead(g) && p.refusalOf(name) == nil {
			asked = append(asked, g)
		}
	}
	return p.cluster.Subscriptions(ctx, asked)
}

func mayRead(g cluster.GroupSummary) bool { return g.IsShare() || g.IsActive() || g.State == "" }

func (p *poll) refusalOf(group string) error {
	return cmp.Or(p.denied.commits[group], p.denied.members[group])
}

// addReader adds a group to readers, unless it is known to read no copied topic.
func (p *poll) addReader(name string, s cluster.Subscription, answer cluster.GroupCommits) {
	p.subscriptions += len(s.Topics)
	if isRefusal(s.Err) {
		p.denied.members[name] = s.Err
	}
	err := cmp.Or(s.Err, p.refusalOf(name))
	g, isListed := p.listed[name]
	if !isListed && len(answer.Commits) > 0 {
		err = errUnlisted
	}
	if g.IsShare() && g.IsActive() && len(s.Topics) == 0 {
		err = cmp.Or(err, errNoState)
	}
	if !mayRead(g) || err == nil && s.Members == 0 && !g.IsShare() {
		return
	}
	for tp := range answer.Commits {
		s.Topics = append(s.Topics, tp.Topic)
	}
	topics := slices.DeleteFunc(s.Topics, func(topic string) bool { return p.ids[topic] == "" })
	slices.Sort(topics)
	reader := status.Group{Name: name, IsShare: g.IsShare(), HasMembers: s.Members > 0 || g.IsActive(), Topics: slices.Compact(topics)}
	if err != nil {
		reader.Error = err.Error()
	}
	if err != nil || len(topics) > 0 {
		p.readers.Groups = append(p.readers.Groups, reader)
	}
}
