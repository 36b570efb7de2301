package promises

import (
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// TestPaths holds the files of mounts, their extended attributes, and the errors of operations that are refused.
func TestPaths(t *testing.T) {
	dir, now := workDir(t), facts{}
	for _, s := range []source{storeMount, brokerMount, mirrorMount} {
		d := pathDescriber{current.mount(t, dir, s.arguments), s, now}
		d.describeListed(".")
		names := unlistedNames
		if s == storeMount {
			names += " " + storeNames
		}
		for name := range strings.FieldsSeq(names) {
			d.describeFile(name)
		}
		if s == storeMount {
			d.describeListed("groups/billing/<topic>-0")
			d.describeAttributes()
		}
		d.describeRefusals()
		d.end(syscall.SIGTERM)
	}
	hold(t, "paths.txt", now)
}

// listedDirs has the directories whose listings are described. In all names, <topic> stands for the topic of the source.
var listedDirs = []string{"topics", "topics/<topic>", "<topic>-0"}

// unlistedNames has names that must exist in every mount, although the listings in listedDirs don't have them.
const unlistedNames = `activity.json sizes
<topic>-0/follow <topic>-0/follow.jsonl <topic>-0/follow.decoded.jsonl <topic>-0/newest.json <topic>-0/schema
<topic>-0/offset/5 <topic>-0/offset/5.json <topic>-0/offset/5.key <topic>-0/offset/earliest <topic>-0/offset/latest
<topic>-0/offset/5..9 <topic>-0/offset/5.. <topic>-0/offset/..9
<topic>-0/offset/5..9.jsonl <topic>-0/offset/5..9.tsv <topic>-0/offset/5..9.decoded.jsonl
<topic>-0/offset/5..9.rows.jsonl <topic>-0/follow.rows.jsonl topics/<topic>/latest topics/<topic>/latest.rows.jsonl
<topic>-0/time/1577836805 <topic>-0/time/1577836805000 <topic>-0/time/2020-01-01 <topic>-0/time/20200101 <topic>-0/time/2020-01-01T00:00
<topic>-0/time/2020-01-01T00:00:05Z <topic>-0/time/2020-01-01T02:00:05+02:00 <topic>-0/time/2020-01-01T00:00:05.5Z
<topic>-0/time/2020-01-01T00:00.. <topic>-0/time/..2020-01-01T00:01 <topic>-0/time/-15m.. <topic>-0/time/14:00..
<topic>-0/time/-2h30m..-1m.tsv <topic>-0/time/-3h...jsonl <topic>-0/time/-3h...decoded.jsonl
<topic>-0/segments/00000000000000000000.log <topic>-0/segments/00000000000000000000.index
<topic>-0/segments/00000000000000000000.timeindex raw/meta.properties raw/<topic>-0/00000000000000000000.log`

// storeNames has more such names for a store.
const storeNames = `topics/state/keys topics/state/keys/late topics/state/keys/key%2F1 typed-0/schema/1 raw/klogfs.json
groups/billing groups/billing/status.json groups/new/<topic>-0/unread
groups/billing/<topic>-0/unread groups/billing/<topic>-0/unread.jsonl groups/billing/<topic>-0/unread.decoded.jsonl`

// pathDescriber adds the facts about the mount of a source.
type pathDescriber struct {
	*mount
	source source
	now    facts
}

func (d pathDescriber) locate(name string) string {
	return d.path(strings.ReplaceAll(name, "<topic>", d.source.topic))
}

// describeListed describes the entries of a directory. Of all topics, it describes only that of the source.
func (d pathDescriber) describeListed(dir string) {
	d.t.Helper()
	entries, err := os.ReadDir(d.locate(dir))
	check(d.t, err)
	for _, entry := range entries {
		name := path.Join(dir, strings.Replace(entry.Name(), d.source.topic, "<topic>", 1))
		isPartition, err := path.Match("*-[0-9]*", name)
		check(d.t, err)
		if (isPartition || dir == "topics") && !slices.Contains(listedDirs, name) {
			continue
		}
		d.now.add("%s: %s is listed", d.source.name, name)
		d.describeFile(name)
		if slices.Contains(listedDirs, name) {
			d.describeListed(name)
		}
	}
}

// describeFile describes a file. It fails if there is none.
func (d pathDescriber) describeFile(name string) {
	d.t.Helper()
	info, err := os.Lstat(d.locate(name))
	switch {
	case err != nil:
		d.t.Errorf("%s: programs rely on the path %s, keep it working: %v", d.source.name, name, err)
	case info.Mode().Type() == fs.ModeSymlink:
		target, err := os.Readlink(d.locate(name))
		check(d.t, err)
		d.now.add("%s: %s links to %s", d.source.name, name, target)
	default:
		d.now.add("%s: %s has the mode %s", d.source.name, name, info.Mode())
	}
}

// describeAttributes describes a record with a key and three headers, and one with a null key and a null value.
func (d pathDescriber) describeAttributes() {
	d.t.Helper()
	for _, name := range []string{"<topic>-0/offset/15", "<topic>-0/offset/1"} {
		names := make([]byte, 4096)
		n, err := unix.Listxattr(d.locate(name), names)
		check(d.t, err)
		for attribute := range strings.SplitSeq(string(names[:n]), "\x00") {
			if strings.HasPrefix(attribute, "user.") { // the kernel may add others
				value := make([]byte, 4096)
				n, err := unix.Getxattr(d.locate(name), attribute, value)
				check(d.t, err)
				d.now.add("%s: %s has the attribute %s=%q", d.source.name, name, attribute, value[:n])
			}
		}
	}
}
