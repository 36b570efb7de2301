package replay

import (
	"fmt"

	"klogfs/internal/base/location"
	"klogfs/internal/base/usertext"
)

// StartOver returns the way out for a topic that a catch-up can't continue.
func (j *Journal) StartOver() string {
	if j.Moved {
		return "the move has ended with --final, so keep the target's topic, and " + copyLater
	}
	return "delete the topic in the target, which loses all that only the target has, and --catch-up sends it whole"
}

const copyLater = "copy later records with klogfs cat --offset | klogfs produce"

// refuseWritten returns the error for some partitions to which somebody else has written.
func (r *replay) refuseWritten(partitions []string) error {
	what := fmt.Sprintf("somebody else has written to %s in the target, so the backup's records can't follow the restored ones",
		usertext.Summary(partitions))
	if !r.journal.Moved {
		return Refuse("%s: stop that producer; then %s", what, r.journal.StartOver())
	}
	for _, p := range r.parts {
		if p.topic.Again && p.source.Records > 0 {
			return Refuse("%s: %s, for example: klogfs cat --format jsonl -p %d --offset %d %s %s | "+
				"klogfs produce --format jsonl -p %[3]d kafka://HOST:PORT %[7]s", what, r.journal.StartOver(),
				p.Partition, max(p.Mark.Next, p.source.Fresh), usertext.ShellPath(location.Show(r.journal.Backup[0]))+r.SourceFlags, p.topic.OldName, p.Topic)
		}
	}
	return Refuse("%s: the move has ended with --final, and the backup has no later records", what)
}
