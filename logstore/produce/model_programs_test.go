package produce

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"klogfs/logstore/format"
)

// A habit is what a program does after an error.
type habit int

const (
	stops      habit = iota // as cat
	repeats                 // as Python and Java, a few times, and perhaps with more bytes
	drops                   // it goes on with its next buffer
	dropsStdio              // as jq: it also loses the word that didn't fit
	loops                   // as a shell: one line at a time, and the newline by itself
)

// newLine adds a line of about a size to the input.
func (f *modelFile) newLine(size int, bad bool) *modelLine {
	separator := "\t"
	if bad && f.w.syntax.Format == format.TSV && f.random.IntN(2) == 0 {
		separator = " "
	} else if bad {
		size = oneOf(f.random, 3001, 10_000, 30_000)
	}
	start := fmt.Sprintf("%06d%s<", len(f.lines), separator)
	l := &modelLine{text: start + strings.Repeat("x", max(size-len(start)-2, 0)) + ">\n", good: !bad}
	f.lines = append(f.lines, l)
	return l
}

// modelProgram writes a text through a buffer.
type modelProgram struct {
	f     *modelFile
	habit habit
	text  []byte
	// lineAt has the line of each byte.
	lineAt []*modelLine
}

func (f *modelFile) runProgram() {
	f.program++
	p := &modelProgram{f: f, habit: habit(f.random.IntN(int(loops) + 1))}
	buffer, total := oneOf(f.random, 1+f.random.IntN(10), 1+f.random.IntN(5000), 4096, 8192, 65536), 40_000
	if p.habit == dropsStdio {
		buffer, total = blockBytes, 100_000
	} else if buffer <= 10 {
		total = 2000
	} else if f.random.IntN(100) == 0 {
		buffer, total = 1<<20+f.random.IntN(1<<20), 4<<20
	}
	longest, sameLength := oneOf(f.random, 16, 64, 1024), f.random.IntN(4) == 0
	for bad := oneOf(f.random, 0, 1, 5); len(p.text) < total; {
		size := longest
		if !sameLength {
			size = f.random.IntN(longest)
		}
		l := f.newLine(size, f.random.IntN(total) < bad*size)
		p.text = append(p.text, l.text...)
		for range len(l.text) {
			p.lineAt = append(p.lineAt, l)
		}
	}
	killedAt := oneOf(f.random, len(p.text), len(p.text), f.random.IntN(len(p.text)))
	end := p.run(buffer, killedAt)
	if end == killedAt && end < len(p.text) {
		f.events["kill"] = true
		f.note(f.w.Discard(errors.New("killed")))
	}
	p.fail(end, len(p.text))
}

// run writes the text up to a position, and returns where it has stopped.
func (p *modelProgram) run(buffer, last int) int {
	wordsAreLines := p.f.random.IntN(2) == 0
	for pos := 0; pos < last; {
		end := min(pos+buffer, last)
		switch p.habit {
		case dropsStdio:
			end = min(pos+blockBytes, last)
		case loops:
			end = min(pos+max(bytes.IndexByte(p.text[pos:], '\n'), 1), last)
		default:
		}
		if failed := p.f.w.failed; failed != nil && p.habit == drops && failed.isRepeatedBy(p.text[pos:end]) { // by chance
			p.f.newlines = -1 << 40
		}
		taken, err := p.write(pos, end)
		for tries := 0; err != nil && p.habit == repeats && tries < 3; tries++ {
			if p.f.w.place != goodLine { // no repetition saves a line that may be the rest of another
				p.fail(taken, taken+1)
			}
			p.failRefused(taken, end)
			end = min(end+oneOf(p.f.random, 0, 50), last)
			if l := p.lineAt[taken]; !l.good && l.text == string(p.text[taken:end]) { // it looks like a second, equal line
				p.f.newlines = -1 << 40
			}
			taken, err = p.write(taken, end)
		}
		if err != nil {
			p.fail(taken, end)
			p.number(taken, end)
		}
		if err != nil && p.f.w.failed.next == reportedLine { // the error also names the next line, or else all writes could fail
			p.fail(end, end+1)
			if end == last { // that line never comes, but its number may be used up
				p.f.newlines = -1 << 40
			}
		}
		if err != nil && p.habit <= repeats {
			p.f.newlines = -1 << 40
			return taken
		}
		if err != nil && p.habit == dropsStdio && end < last {
			word := 1 + p.f.random.IntN(5)
			if wordsAreLines {
				word = max(bytes.IndexByte(p.text[end:], '\n'), 1)
			}
			next := min(end+word, last)
			p.fail(end, next+1) // without the newline of a line, the next one is a part of it
			p.f.newlines = -1 << 40
			end = next
		}
		pos = end
	}
	if last < len(p.text) {
		p.f.newlines = -1 << 40
	}
	return last
}

// write writes a part of the text, and returns up to where it was taken.
func (p *modelProgram) write(from, to int) (int, error) {
	n, err := p.f.write(p.text[from:to])
	p.number(from, from+n)
	return from + n, err
}

// number numbers the lines that end in a part of the text.
func (p *modelProgram) number(from, to int) {
	if to-from >= pieceBytes { // the writer sees only the pieces up to a failed one
		p.f.newlines = -1 << 40
	}
	for i := from; i < to; i++ {
		if p.text[i] == '\n' {
			p.f.newlines++
			p.lineAt[i].number = p.f.newlines
		}
	}
}

// failRefused marks what a repetition of a part of the text may leave out: bad lines, and then also an unfinished one.
func (p *modelProgram) failRefused(from, to int) {
	to = min(to, from+modelPiece)
	for _, l := range p.lineAt[from:to] {
		if l.good {
			continue
		}
		l.failed = true
		if p.text[to-1] != '\n' {
			p.fail(to-1, to)
		}
	}
}

// fail marks the lines that a part of the text touches.
func (p *modelProgram) fail(from, to int) {
	for _, l := range p.lineAt[from:min(to, len(p.lineAt))] {
		l.failed = true
	}
}
