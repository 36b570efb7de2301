package coordinator

import (
	"errors"
	"fmt"
)

// Commits never expire, so the memory that clients can fill with them has limits.
const (
	// MostCommitBytes limits the commits of all groups. The heap grows to twice that between collections of garbage.
	MostCommitBytes = 128 << 20
	// GroupBytes is about what a group takes beside its commits.
	GroupBytes = 512
	// ShortMetadata is the length of metadata that an existing offset can always get.
	ShortMetadata = 64
	// mostGroupText limits the names and metadata in the commits of one group, which a response or a deletion needs at once.
	mostGroupText = 16 << 20
	// commitBytes is about what a commit takes beside its text, in a map that has just grown.
	commitBytes = 192
)

// ErrNoRoom is returned for commits that exceed a limit on memory.
var ErrNoRoom = errors.New("no room for commits")

// CommitText returns the length of the names and the metadata in the record of a commit.
func CommitText(group, topic string, metadata int) int { return len(group) + len(topic) + metadata }

// CommitBytes returns about how much memory a commit with some text takes. The allocator rounds sizes up.
func CommitBytes(text int) int { return commitBytes + text + text/8 }

// Growth is what new commits add to their group.
type Growth struct {
	// New is set if the group has no offset yet for one of the partitions.
	New bool
	// Longer is set if an existing offset gets longer metadata, which isn't short.
	Longer bool
	text   int
}

// Add adds a commit with metadata of some length. before is the length in the commit that it replaces, or −1.
func (g *Growth) Add(group, topic string, metadata, before int) {
	if before < 0 {
		g.New = true
		g.text += CommitText(group, topic, metadata)
		return
	}
	g.Longer = g.Longer || metadata > max(before, ShortMetadata)
	g.text += metadata - before
}

// Check returns ErrNoRoom if a group with some text can't grow so much.
func (g Growth) Check(text int) error {
	if (g.New || g.Longer) && g.text > 0 && text+g.text > mostGroupText {
		const advice = "commit less metadata, or delete offsets of the group"
		return fmt.Errorf("%w: the names and metadata in one group's commits would exceed %d MiB: %s", ErrNoRoom, mostGroupText>>20, advice)
	}
	return nil
}

// CommitsFull returns the ErrNoRoom for MostCommitBytes.
func CommitsFull(advice string) error {
	return fmt.Errorf("%w: those of all groups take their %d MiB of memory: %s", ErrNoRoom, 2*MostCommitBytes>>20, advice)
}
