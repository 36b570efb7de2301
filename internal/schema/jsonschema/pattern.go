package jsonschema

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/dlclark/regexp2/v2"
	library "github.com/santhosh-tekuri/jsonschema/v6"

	"klogfs/internal/base/timelimit"
)

const (
	// The patterns of a value may take leastTime, and timePerByte more for each of its bytes.
	leastTime, timePerByte = 2 * time.Second, time.Microsecond
	// unclockedBytes is how much text the linear engine matches between two looks at the clock.
	unclockedBytes = 8 << 10
	// longText is the size above which it looks at the clock during a match.
	longText = 32 << 10
	// These limit the memory of the backtracking engine: the bytes of a pattern, and the slots of its stack.
	longestBacktracking, mostSlots = 64 << 10, 1 << 22
)

// A patternClock limits the time that all patterns of a schema take for one value.
type patternClock struct {
	limit time.Duration
	// end is zero before the first look at the clock, which most values don't need.
	end       time.Time
	unclocked int // bytes
}

// start begins the time for a value of some bytes.
func (c *patternClock) start(size int) {
	*c = patternClock{limit: leastTime + time.Duration(size)*timePerByte}
}

// left returns the remaining time. When the time is up, left ends the whole check. It can't report a mismatch,
// because the keyword "not" would turn that into success.
func (c *patternClock) left(pattern string) time.Duration {
	if c.end.IsZero() {
		c.end = time.Now().Add(timelimit.Of(c.limit))
	}
	left := time.Until(c.end)
	if left <= 0 {
		giveUp(pattern, "takes too long")
	}
	return left
}

// count notes that the linear engine gets some bytes.
func (c *patternClock) count(pattern string, size int) {
	c.unclocked += size
	if c.unclocked >= unclockedBytes {
		c.unclocked = 0
		c.left(pattern)
	}
}

func giveUp(pattern, reason string) {
	panic(gaveUp{fmt.Errorf("it can't be checked: the pattern %#.100q %s for it; simplify the pattern, or shorten the text", pattern, reason)})
}

// compile implements library.RegexpEngine. It prefers Go's engine, whose time is linear. That lacks lookaround,
// back-references, some Unicode properties, and repeats above 1,000. regexp2 has them, but can't serve alone: with a common
// pattern such as ^(\w+\s?)*$, it runs out of time on one sentence that doesn't match.
func (c *patternClock) compile(source string) (library.Regexp, error) {
	forGo := translate(source, linear)
	re, err := regexp.Compile(forGo.text)
	if err == nil && !forGo.hasBackReference {
		return &linearPattern{pattern{source, c}, re}, nil
	}
	slow, slowErr := compileBacktracking(source)
	switch {
	case slowErr == nil:
		return &backtrackingPattern{pattern{source, c}, slow}, nil
	case err == nil: // there is no such group, so \101 is an octal number
		return &linearPattern{pattern{source, c}, re}, nil
	}
	return nil, slowErr
}

// Patterns matches names against the patterns of a schema, with one time limit for all. The zero value is ready for use.
type Patterns struct {
	clock    patternClock
	compiled map[string]library.Regexp
}

// Match reports whether a pattern matches a part of a name.
func (p *Patterns) Match(source, name string) (matches bool, err error) {
	defer recoverTo(&err)
	if p.compiled == nil {
		p.compiled = map[string]library.Regexp{}
		p.clock.start(0)
	}
	if p.compiled[source] == nil {
		p.clock.left(source) // compiling takes time, too
		p.compiled[source], err = p.clock.compile(source)
	}
	return err == nil && p.compiled[source].MatchString(name), err
}

func compileBacktracking(source string) (*regexp2.Regexp, error) {
	if len(source) > longestBacktracking {
		return nil, errors.New("it is invalid, or too long")
	}
	t := translate(source, backtracking)
	if t.hasPOSIXClass {
		return nil, errors.New("ECMA-262 has no classes such as [:alpha:]")
	}
	re, err := regexp2.Compile(t.text, regexp2.ECMAScript|regexp2.Unicode, regexp2.OptionMaxBacktrackingStackSize(mostSlots))
	if err != nil { // it quotes the translation, which the user doesn't know
		return nil, errors.New(strings.TrimSuffix(err.Error(), " in `"+t.text+"`"))
	}
	return re, nil
}

// pattern is what both engines share.
type pattern struct {
	source string
	clock  *patternClock
}

// String implements library.Regexp.
func (p *pattern) String() string { return p.source }

type linearPattern struct {
	pattern
	re *regexp.Regexp
}

// MatchString implements library.Regexp. A large pattern can take minutes for a long text, even in linear time.
func (p *linearPattern) MatchString(text string) bool {
	if len(text) > longText {
		return p.re.MatchReader(clockedReader{&p.pattern, strings.NewReader(text)})
	}
	p.clock.count(p.source, len(text))
	return p.re.MatchString(text)
}

// A clockedReader ends the check when the time is over.
type clockedReader struct {
	*pattern
	text *strings.Reader
}

// ReadRune implements io.RuneReader.
func (r clockedReader) ReadRune() (rune, int, error) {
	r.clock.count(r.source, 1)
	return r.text.ReadRune()
}

type backtrackingPattern struct {
	pattern
	re *regexp2.Regexp
}

// MatchString implements library.Regexp.
func (p *backtrackingPattern) MatchString(text string) bool {
	p.re.MatchTimeout = p.clock.left(p.source)
	matches, err := p.re.MatchString(text)
	if errors.Is(err, regexp2.ErrMatchTimeout) {
		giveUp(p.source, "takes too long")
	}
	if err != nil {
		giveUp(p.source, "needs too much memory")
	}
	return matches
}
