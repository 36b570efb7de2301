package where

import (
	"cmp"
	"fmt"
	"math/big"
	"strings"
	"time"

	"klogfs/internal/base/lazy"
)

// isoDuration has no months and years, because their length varies.
var isoDuration = lazy.Regexp(`^P(?:(\d+)W)?(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d+)?)S)?)?$`)

// secondsOf returns the seconds of a text such as "1.5s", "2h30m" or "P1DT2H" as the text of a number. It returns "" for other texts.
func secondsOf(text string) string {
	if strings.HasPrefix(text, "P") {
		return isoSeconds(text)
	}
	if seconds := strings.TrimSuffix(text, "s"); isNumeric(seconds) {
		return seconds
	}
	d, err := time.ParseDuration(text)
	if err != nil {
		return ""
	}
	return fmt.Sprintf("%de-9", d)
}

func isoSeconds(text string) string {
	const minute, hour, day = 60, 60 * 60, 24 * 60 * 60
	parts := isoDuration().FindStringSubmatch(text)
	if parts == nil || text == "P" {
		return ""
	}
	sum := new(big.Rat)
	for i, unit := range [...]int{7 * day, day, hour, minute, 1} {
		count := exact(cmp.Or(parts[1+i], "0"))
		if count == nil {
			return ""
		}
		sum.Add(sum, count.Mul(count, exact(unit)))
	}
	return sum.FloatString(9)
}

// compareDurations returns false unless the other value is a number of seconds, or a text that secondsOf can read.
func compareDurations(text string, other any) (order int, ok bool) {
	if otherText, isText := other.(string); isText {
		other = secondsOf(otherText)
	}
	return compareNumbers(secondsOf(text), other)
}

// inSeconds returns a duration as an exact number, and other values as they are.
func (e *evaluator) inSeconds(v any) any {
	if e.made.kindOf(v) != duration {
		return v
	}
	text, _ := textOf(v)
	seconds := exact(secondsOf(text))
	if seconds == nil {
		return v
	}
	return e.fromExact(seconds)
}
