package aside

import (
	"fmt"
	"time"

	"klogfs/internal/base/location"
	"klogfs/internal/base/usertext"
)

// AnyCluster stands for a cluster in a command, if its address is unknown.
const AnyCluster = "kafka://HOST:PORT"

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
	return fmt.Sprintf("%s (%s), kept %s in %s", what, e.Reason, until, usertext.ShellPath(location.Show(e.Dir)))
}

// RestoreCommand returns the command that sends records that were deleted early to a cluster. target has its address and
// the flags for logging in, quoted for a shell.
func (e Entry) RestoreCommand(target string) string {
	command := "klogfs restore " + usertext.ShellPath(location.Show(e.Dir)) + " " + target + e.Flags
	if !e.Compacted {
		return command + " --append"
	}
	// Appended to the topic, old values would replace newer ones.
	const longest = 200
	return fmt.Sprintf("%s --rename=%s=%s-%s", command, e.Topic, e.Topic[:min(len(e.Topic), longest)], e.Since.UTC().Format("20060102T150405"))
}

// Advise returns a few lines that say what was deleted early, and how to get it back. It leaves out other entries.
func Advise(entries []Entry) (lines []string) {
	const most = 5
	var others []string
	for _, e := range entries {
		switch {
		case e.Reason != DeletedEarly:
		case len(lines) < most:
			lines = append(lines, fmt.Sprintf("the mirror has set aside %s; to bring them back: %s", e, e.RestoreCommand(AnyCluster)))
		default:
			others = append(others, e.Topic)
		}
	}
	if len(others) > 0 {
		lines = append(lines, fmt.Sprintf("it has also set aside records of %s, which were deleted early: see klogfs check", usertext.Summary(others)))
	}
	return lines
}
