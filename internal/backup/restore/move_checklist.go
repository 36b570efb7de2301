package restore

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"klogfs/internal/backup/restore/checklist"
	"klogfs/internal/base/usertext"
)

// The subjects that more than one step of a move uses.
const (
	membersSubject = "members"
	sharesSubject  = "shareGroups"
)

// listMove adds to the checklist what any round of a move knows to stand in the way of the last one.
func (r *RunningReport) listMove(opts RunningOptions) {
	m := r.Move
	isAnyShareGroup := func(i checklist.Item) bool { return i.Subject == sharesSubject && i.Kind == checklist.Differs }
	r.Checklist = slices.DeleteFunc(r.Checklist, isAnyShareGroup) // a move knows which of them read its topics
	for i, item := range r.Checklist {
		r.Checklist[i].Blocks = item.Blocks || item.Subject == checklist.GroupRepeats
	}
	if m.Held.Transactions > 0 {
		text := fmt.Sprintf("held back %s for %s in %s", usertext.Count(m.Held.Records, "record", "records"),
			usertext.Count(m.Held.Transactions, "open transaction", "open transactions"), usertext.Summary(m.HeldIn))
		r.block(checklist.Item{Kind: checklist.Differs, Subject: "openTransactions", Text: text, Names: m.HeldIn, Count: m.Held.Records})
	}
	if m.PendingCommits > 0 {
		text := fmt.Sprintf("held back %s in open transactions", usertext.Count(m.PendingCommits, "offset of a group", "offsets of groups"))
		r.block(checklist.Item{Kind: checklist.Differs, Subject: "openCommits", Text: text, Count: int64(m.PendingCommits)})
	}
	for _, doubt := range m.Doubts {
		r.block(checklist.Item{Kind: checklist.Unseen, Subject: "mirror", Text: doubt})
	}
	if len(r.Outdated) > 0 {
		text := "the target has offsets of these groups that the backup no longer has: " + checklist.Words(r.Outdated) +
			": delete them with klogfs groups --delete-offsets, or keep them with --accept-loss"
		r.Checklist.Add(checklist.Item{Kind: checklist.Differs, Subject: "outdatedOffsets", Text: text, Names: r.Outdated, Blocks: !opts.AcceptLoss})
	}
	r.blockGroups(checklist.ToDo, sharesSubject, m.ShareGroups, "the state of these share groups can't be restored: %s: "+
		"set their offsets with kafka-share-groups.sh --reset-offsets before you start them")
}

// Conclude completes the checklist of the last round of a move. If nothing else is in the way, it calls watching, and confirms that
// the old cluster is quiet. It reports whether the move is over, which share groups don't prevent: no later round would help them.
func (r *RunningReport) Conclude(ctx context.Context, watching func()) (isOver bool, _ error) {
	advice := " (a member that stops without leaving stays until its session times out)"
	if r.Move.IsStore { // its saved members leave only while it has a listener
		advice = " (if the store is mounted without --listen, unmount it)"
	}
	r.blockGroups(checklist.Differs, membersSubject, r.Move.Active, "these groups have members in the old cluster: %s"+advice)
	r.blockGroups(checklist.Differs, "groupsLeftAlone", slices.Sorted(maps.Keys(r.Left)), "these groups were left alone: %s")
	needsAnotherRound := func(i checklist.Item) bool { return i.Blocks && i.Subject != sharesSubject }
	if slices.ContainsFunc(r.Checklist, needsAnotherRound) {
		return false, nil
	}
	watching()
	doubts, err := r.Move.Confirm(ctx)
	if err != nil {
		return false, fmt.Errorf("check that the applications have stopped: %w; run the command again", err)
	}
	for _, doubt := range doubts {
		r.block(checklist.Item{Kind: checklist.Differs, Subject: "activity", Text: doubt})
	}
	if len(doubts) == 0 {
		r.listSame()
	}
	return len(doubts) == 0, nil
}

// listSame adds what a move that is over has checked.
func (r *RunningReport) listSame() {
	except := ""
	if slices.ContainsFunc(r.Checklist, func(i checklist.Item) bool { return i.Kind == checklist.Differs && i.Subject != "offsets" }) {
		except = ", except as listed below"
	}
	var same checklist.List
	add := func(subject, text string) {
		if !slices.ContainsFunc(r.Checklist, func(i checklist.Item) bool { return i.Subject == subject }) {
			same.Add(checklist.Item{Kind: checklist.Same, Subject: subject, Text: text})
		}
	}
	add("records", "the committed records of "+usertext.Count(len(r.Topics), "topic", "topics")+except)
	if len(r.Groups) > 0 {
		add("groups", "the next records of "+usertext.Count(len(r.Groups), "group", "groups")+except)
	}
	add(membersSubject, "no group of these topics has members in the old cluster")
	add(sharesSubject, "no share group reads these topics")
	r.Checklist = append(same, r.Checklist...)
}

// block adds an item that makes the last round fail.
func (r *RunningReport) block(item checklist.Item) {
	item.Blocks = true
	r.Checklist.Add(item)
}

// blockGroups is block for some groups, if there are any. format has a %s for them.
func (r *RunningReport) blockGroups(kind checklist.Kind, subject string, groups []string, format string) {
	if len(groups) > 0 {
		r.block(checklist.Item{Kind: kind, Subject: subject, Text: fmt.Sprintf(format, checklist.Words(groups)), Names: groups})
	}
}
