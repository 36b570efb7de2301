package interop

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// memberProgram returns the command that runs a member of a group. testdata/groups/Member.java describes the arguments.
type memberProgram func(args ...string) *exec.Cmd

type memberPrograms struct{ java, python memberProgram }

func newMemberPrograms(t *testing.T) memberPrograms {
	t.Helper()
	classes := kafkatest.Require(t).WithPlugin(t, "testdata/groups/Member.java")
	return memberPrograms{
		java:   func(args ...string) *exec.Cmd { return classes.Command(t, "Member", args...) },
		python: func(args ...string) *exec.Cmd { return kafkatest.Python(t, "testdata/groups/member.py", args...) },
	}
}

// watchedGroup is a group of real clients. They append what they do to one file, which so has it in order.
type watchedGroup struct {
	*kafkaClient
	name, events string
	// settings are for all members.
	settings []string
	members  map[string]*process
}

func (c *kafkaClient) newWatchedGroup(name string, settings ...string) *watchedGroup {
	g := &watchedGroup{kafkaClient: c, name: name, events: filepath.Join(c.t.TempDir(), "events"), members: map[string]*process{}}
	g.settings = append(settings, "bootstrap.servers="+c.seeds[0], "group.id="+name, "auto.offset.reset=earliest",
		"enable.auto.commit=false", "reconnect.backoff.max.ms=200")
	fixture.WriteFile(c.t, g.events, nil)
	return g
}

// start starts a member, which has its name as client.id.
func (g *watchedGroup) start(program memberProgram, name, topics string, settings ...string) {
	g.t.Helper()
	args := slices.Concat([]string{g.events, name, topics, "client.id=" + name}, g.settings, settings)
	g.members[name] = startCommand(g.t, program(args...))
}

func (g *watchedGroup) signal(name string, signal syscall.Signal) {
	g.t.Helper()
	if err := g.members[name].Process.Signal(signal); err != nil {
		g.t.Fatal(err)
	}
}

// end ends a member with a signal.
func (g *watchedGroup) end(name string, signal syscall.Signal) {
	g.t.Helper()
	g.members[name].end(signal)
	delete(g.members, name)
	g.release(name)
}

// release notes that a member no longer owns anything, though it may not know that.
func (g *watchedGroup) release(name string) {
	g.t.Helper()
	file, err := os.OpenFile(g.events, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		g.t.Fatal(err)
	}
	_, err = fmt.Fprintln(file, name, "released all 0")
	err = errors.Join(err, file.Close())
	if err != nil {
		g.t.Fatal(err)
	}
}

// await waits until the history meets a condition, and returns it. The test ends if the history has a fault, or a member exits.
func (g *watchedGroup) await(condition func(*groupHistory) error) (h *groupHistory) {
	g.t.Helper()
	retry(g.t, func(context.Context) (err error) {
		for _, member := range g.members {
			member.await(g.t, func() bool { return true })
		}
		h, err = readHistory(string(readFile(g.t, g.events)))
		if err != nil {
			g.t.Fatalf("group %s: %v", g.name, err)
		}
		err = condition(h)
		if err != nil {
			return fmt.Errorf("group %s: %w", g.name, err)
		}
		return nil
	})
	return h
}

// awaitShares waits until each member owns a number of partitions, and returns the history.
func (g *watchedGroup) awaitShares(partitions int) *groupHistory {
	g.t.Helper()
	return g.await(func(h *groupHistory) error {
		for name := range g.members {
			if err := h.checkShare(name, partitions); err != nil {
				return err
			}
		}
		return nil
	})
}

// awaitCommits waits until the members have read and committed all that some topics have now, and returns the history.
func (g *watchedGroup) awaitCommits(topics ...string) *groupHistory {
	g.t.Helper()
	ends := map[string]int64{}
	for _, topic := range topics {
		for number, end := range g.offsets(g.admin.ListEndOffsets, topic) {
			ends[fmt.Sprintf("%s-%d", topic, number)] = end.Offset
		}
	}
	return g.await(func(h *groupHistory) error {
		for partition, end := range ends {
			if h.committed[partition] < end {
				return fmt.Errorf("%s ends at %d, and is committed up to %d", partition, end, h.committed[partition])
			}
		}
		return nil
	})
}

// checkNoRebalance checks that no member has got or lost a partition between two histories.
func (g *watchedGroup) checkNoRebalance(before, after *groupHistory) {
	g.t.Helper()
	if changes := after.changes[len(before.changes):]; len(changes) > 0 {
		g.t.Errorf("group %s has rebalanced: %q", g.name, changes)
	}
}

// groupHistory is what the members of a group have done. Its maps are by the names of partitions.
type groupHistory struct {
	owners map[string]string
	// read has the offset up to which each record was read, and committed the highest acknowledged commit.
	read, committed map[string]int64
	// changes has the events in which a partition was assigned or taken away.
	changes []string
}

// readHistory replays events. It returns an error for the first that breaks a rule.
func readHistory(events string) (*groupHistory, error) {
	h := &groupHistory{owners: map[string]string{}, read: map[string]int64{}, committed: map[string]int64{}}
	for line := range strings.Lines(events) {
		if !strings.HasSuffix(line, "\n") { // it is being written
			break
		}
		err := h.add(line)
		if err != nil {
			return nil, fmt.Errorf("%q: %w, after these changes:\n%s", line, err, strings.Join(h.changes, ""))
		}
	}
	return h, nil
}

func (h *groupHistory) add(line string) error {
	var member, what, partition string
	var offset int64
	if _, err := fmt.Sscan(line, &member, &what, &partition, &offset); err != nil {
		return err
	}
	switch what {
	case "read":
		return h.addRead(member, partition, offset)
	case "committed":
		if offset > h.read[partition] {
			return errors.New("the commit skips records")
		}
		h.committed[partition] = max(h.committed[partition], offset)
		return nil
	case "assigned":
		if owner := h.owners[partition]; owner != "" && owner != member {
			return errors.New("the partition has two owners")
		}
		h.owners[partition] = member
	case "revoked", "lost":
		if h.owners[partition] == member {
			delete(h.owners, partition)
		}
	case "released":
		maps.DeleteFunc(h.owners, func(_, owner string) bool { return owner == member })
	default:
		return errors.New("unknown event")
	}
	h.changes = append(h.changes, line)
	return nil
}

func (h *groupHistory) addRead(member, partition string, offset int64) error {
	switch {
	case h.owners[partition] != member:
		return errors.New("the reader doesn't own the partition")
	case offset < h.committed[partition]:
		return errors.New("a committed record was read again")
	case offset > h.read[partition]:
		return errors.New("records were skipped")
	}
	h.read[partition] = max(h.read[partition], offset+1)
	return nil
}

func (h *groupHistory) checkShare(member string, partitions int) error {
	if len(h.ownedBy(member)) != partitions {
		return fmt.Errorf("%s doesn't have %d partitions: %v", member, partitions, h.owners)
	}
	return nil
}

func (h *groupHistory) ownedBy(member string) (partitions []string) {
	for partition, owner := range h.owners {
		if owner == member {
			partitions = append(partitions, partition)
		}
	}
	slices.Sort(partitions)
	return partitions
}

// TestHistoryFindsFaults shows that the referee of the tests with real members can fail.
func TestHistoryFindsFaults(t *testing.T) {
	const start = "a assigned p 0\na read p 0\na committed p 1\na read p 1\n"
	for events, want := range map[string]string{
		"a revoked p 0\nb assigned p 0\nb read p 1\n":                "",
		"a released all 0\nb assigned p 0\na lost p 0\nb read p 2\n": "",
		"b assigned p 0\n":                               "two owners",
		"a revoked p 0\na read p 2\n":                    "doesn't own",
		"a released all 0\nb assigned p 0\nb read p 0\n": "read again",
		"a read p 3\n":                                   "were skipped",
		"a committed p 3\n":                              "skips records",
	} {
		_, err := readHistory(start + events)
		if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %q", events, err, want)
		}
	}
}
