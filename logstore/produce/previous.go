package produce

import (
	"bytes"
	"errors"
)

// The kernel splits a long write(2) into several requests. If one of them fails, the program only learns that fewer bytes
// were written, and writes the rest again. So a LineWriter asks one question of each request: does it begin like the
// previous one, which has failed? A rule says what follows from the answer.

const (
	// pieceBytes is less than the size of the requests into which the kernel splits a write(2), except for the last one.
	pieceBytes = 64 << 10
	// startBytes is how much of a request is usually compared.
	startBytes = 64
)

// previous is what a LineWriter remembers of the previous request.
type previous struct {
	// mayGoOn is true if the last request that was accepted may be a piece of a longer write(2).
	mayGoOn bool
	// err is nil unless the request has failed. Then it had so many lines, which are counted unless it is repeated.
	err   error
	lines int64
	// start is how a repetition begins. It is empty if none is expected.
	start []byte
	rule  rule
	// cutsLine is set if the log has failed to take a request that begins or ends within a line. Unless that is repeated,
	// the next request would join parts of two lines.
	cutsLine bool
}

// A rule says how to go on after a request that has failed.
type rule int

const (
	// mayRepeat gives a repetition another try.
	mayRepeat rule = iota
	// mustRepeat does that too. If another request comes, the line has a gap.
	mustRepeat
	// alwaysFails returns the same error for a repetition. It is the end of a refused line, and no new line.
	alwaysFails
	// failsOnceMore returns the same error once, so that the program sees it. Then it may decide to try again.
	failsOnceMore
)

// expect sets how a repetition begins, and its rule.
func (p *previous) expect(start []byte, r rule, err error) {
	p.start, p.rule, p.err = bytes.Clone(start), r, err
}

// note notes that n bytes of a request were accepted.
func (p *previous) note(b []byte, n int, err error) {
	switch {
	case err == nil || n > 0:
		p.mayGoOn, p.err = len(b) >= pieceBytes, err
	case p.err != nil: // it has its rule
	case !p.mayGoOn: // the program sees the error
		p.err = err
	case errors.Is(err, ErrUnconfirmed): // else the program might store lines twice, unaware
		p.expect(b[:min(len(b), startBytes)], failsOnceMore, err)
		p.mayGoOn = false
	default:
		p.expect(b[:min(len(b), startBytes)], mayRepeat, err)
	}
}

// noteCut notes that the request that has failed cuts a line.
func (p *previous) noteCut(b []byte) {
	p.start, p.cutsLine = bytes.Clone(b[:min(len(b), startBytes)]), true
}

// leavesGap reports whether a line has a gap unless the request is repeated.
func (p *previous) leavesGap() bool { return p.rule == mustRepeat || p.cutsLine }

func (p *previous) isRepeatedBy(b []byte) bool {
	if p.leavesGap() { // the program may try fewer bytes
		return bytes.HasPrefix(b, p.start[:min(len(p.start), len(b))])
	}
	return len(p.start) > 0 && bytes.HasPrefix(b, p.start)
}

// failsAgain reports whether a repetition gets the same error without another try.
func (p *previous) failsAgain() bool {
	if p.rule == failsOnceMore {
		p.rule = mayRepeat
		return true
	}
	return p.rule == alwaysFails
}
