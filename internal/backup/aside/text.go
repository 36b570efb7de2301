package aside

import (
	"fmt"
	"time"

	"klogfs/internal/base/location"
	"klogfs/internal/base/usertext"
)

// AnyCluster stands for a cluster in a command, if its address is unknown.
const AnyCluster = "kafka://HOST:PORT"

// OnlyUncompacted is said of a Fragment with a LateCompaction.
const OnlyUncompacted = "only it has the records from before compaction was turned on, and an undo doesn't keep it longer"

// String says in one line what the directory has, why, and for how long.
func (e Entry) String() string {
	what := e.Topic
	if e.Offsets > 0 {
		what = usertext.Count(e.Offsets, "offset", "offsets") + " of " + e.Topic
	}
	until := "for ever"
	if !e.Until.IsZero() {
		until = "until " + e.Until.UTC().Format(time.RFC3339)
	}
	reason := string(e.Reason)
	if e.Fragment != nil && e.Fragment.LateCompaction != nil {
		reason = "an old copy: " + OnlyUncompacted
	}
	return fmt.Sprintf("%s (%s), kept %s in %s", what, reason, until, usertext.ShellPath(location.Show(e.Dir)))
}

// HasRestoreCommand reports whether the directory has records that are missing in a topic that still exists.
func (e Entry) HasRestoreCommand() bool {
	return e.Reason == DeletedEarly || e.Fragment != nil && e.Fragment.isRestorable()
}

// RestoreCommand returns the command that sends records that were lost or deleted early to a cluster. target has its address and
// the flags for logging in, quoted for a shell.
func (e Entry) RestoreCommand(target string) string {
	command := "klogfs restore " + usertext.ShellPath(location.Show(e.Dir)) + " " + target + e.Flags
	if !e.Compacted {
		return command + " --append"
	}
	// Appended to the topic, old values would replace newer ones.
	const longest = 200
	name := e.Topic[:min(len(e.Topic), longest)]
	if e.Fragment != nil { // an election may hit several partitions at once
		name += fmt.Sprint("-", e.Fragment.Partition)
	}
	return fmt.Sprintf("%s --rename=%s=%s-%s", command, e.Topic, name, e.Since.UTC().Format("20060102T150405"))
}

// Advise returns a few lines that say what was lost or deleted early, and how to get it back. It leaves out other entries.
func Advise(entries []Entry) (lines []string) {
	const most = 5
	var others []string
	for _, e := range entries {
		switch {
		case !e.HasRestoreCommand():
		case len(lines) < most:
			lines = append(lines, fmt.Sprintf("the mirror has set aside %s; to bring them back: %s", e, e.RestoreCommand(AnyCluster)))
		default:
			others = append(others, e.Topic)
		}
	}
	if len(others) > 0 {
		lines = append(lines, fmt.Sprintf("it has also set aside records of %s, which were deleted early or lost: see klogfs check",
			usertext.Summary(others)))
	}
	return lines
}
