package diagnose

// StartBytes is how much of the start of an input the checks look at.
const StartBytes = 4 << 10

// Container returns a problem if an input is compressed, an archive, a workbook or another file without lines, and otherwise nil.
func Container(start []byte) *Problem {
	start = start[:min(len(start), StartBytes)]
	for i := range containers {
		c := &containers[i]
		if len(start) < c.needs() || !c.agreesWith(start) || c.confirm != nil && !c.confirm(start) {
			continue
		}
		return &Problem{Reason: "the input is " + c.is, Advice: Advice{
			Mount:   c.advice.Mount + "; to store its lines as they are, use klogfs produce --force",
			Command: c.advice.ForCommand() + "; to store its lines as they are, add --force",
		}}
	}
	return nil
}

// IsUndecided reports whether more bytes may show that an input with a whole line is a container. Of all texts, that is so only
// for the first words of a magic.
func IsUndecided(start []byte) bool {
	for i := range containers {
		c := &containers[i]
		if len(start) > c.at && len(start) < c.needs() && c.agreesWith(start) {
			return true
		}
	}
	return false
}

// needs returns how many bytes it takes to recognize the container.
func (c *container) needs() int { return max(c.at+len(c.magic), c.size) }

// agreesWith reports whether an input has the magic, as far as it goes.
func (c *container) agreesWith(start []byte) bool {
	for i := range min(len(c.magic), len(start)-c.at) {
		if c.magic[i] != '?' && c.magic[i] != start[c.at+i] {
			return false
		}
	}
	return true
}
