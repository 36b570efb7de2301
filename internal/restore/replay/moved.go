package replay

// StartOver returns the way out for a topic that a catch-up can't continue.
func (j *Journal) StartOver() string {
	if j.Moved {
		return "the move has ended with --final, so keep the target's topic, and " + copyLater
	}
	return StartOver
}

const copyLater = "copy later records with klogfs cat --offset | klogfs produce"

// StartOver is the way out before a move has ended.
const StartOver = "delete the topic in the target, which loses all that only the target has, and --catch-up sends it whole"
