package timestamp

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"time"
)

// zonedLayouts have their own zone. The last one is what date -u prints.
var zonedLayouts = []string{"2006-01-02T15:04:05Z07:00", "2006-01-02T15:04:05Z0700", "2006-01-02T15:04Z07:00", "Mon Jan _2 15:04:05 UTC 2006"}

// clockLayouts have no zone. Seconds may have a fraction, after a point or a comma.
var clockLayouts = []string{
	"2006-01-02T15:04:05", "2006-01-02T15:04", time.DateOnly,
	"2006/01/02 15:04:05",      // Go's log, nginx
	"Mon 2006-01-02 15:04:05",  // systemd
	"02/Jan/2006:15:04:05",     // access logs
	"Mon, 2 Jan 2006 15:04:05", // HTTP, mail
	time.ANSIC,                 // git
}

// zoneSuffix matches a zone at the end. Its groups are the offset's hours and minutes. After an offset, Go adds the zone's
// name and its monotonic clock, and Java the place.
var zoneSuffix = sync.OnceValue(func() *regexp.Regexp {
	const offset = `(?:UTC|GMT)?([+-]0\d|\+1[0-4]|-1[0-2])(?::?([0-5]\d))?`
	const additions = `(?: [A-Z]{3,5}| [+-]\d{2,4})?(?: M=[+-][\d.]+)?`
	return regexp.MustCompile(` ?(?:Z|UTC|GMT|` + offset + additions + `)(?:\[[\w/+-]+\])?$`)
})

// parseDate parses a day, a time of day, or both, with an optional zone.
func parseDate(given string, now time.Time) (time.Time, error) {
	text := strings.ToUpper(given)
	if strings.HasPrefix(text, "[") && strings.HasSuffix(text, "]") { // as in Kafka's logs
		text = text[1 : len(text)-1]
	}
	if t, ok := parseAny(zonedLayouts, text); ok {
		return t, nil
	}
	if t, ok := parseClock(text, now); ok {
		return t, nil
	}
	if rest, zone := cutZone(text); zone != nil {
		if t, ok := parseClock(rest, now.In(zone)); ok {
			return t, nil
		}
	}
	rest := strings.TrimRight(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZ")
	name := text[len(rest):]
	if _, ok := parseClock(strings.TrimSpace(rest), now); ok && len(name) >= len("CST") {
		return time.Time{}, fmt.Errorf("%.100q has a zone's name, and such names are ambiguous: replace %.10s with its offset, "+
			"such as +05:30 or -06:00, or leave it out for local time", given, name)
	}
	return time.Time{}, notATime(given)
}

// cutZone returns a nil zone if a text ends with none.
func cutZone(text string) (rest string, zone *time.Location) {
	match := zoneSuffix().FindStringSubmatch(text)
	if match == nil {
		return text, nil
	}
	rest = strings.TrimSuffix(text, match[0])
	hasSecondsOrPlace := strings.Count(rest, ":") >= 2 || strings.HasSuffix(text, "]")
	if match[0][0] == '-' && !hasSecondsOrPlace { // 13:00-14:00 and 2026-12-17-14 mean something else
		return text, nil
	}
	offset, err := time.ParseDuration(cmp.Or(match[1], "0") + "h" + cmp.Or(match[2], "0") + "m")
	if err != nil {
		return text, nil
	}
	return rest, time.FixedZone("", int(offset.Seconds()))
}

// parseClock parses a text in upper case without a zone. It takes the zone and the day from now.
func parseClock(text string, now time.Time) (time.Time, bool) {
	year, month, day := now.Date()
	today := time.Date(year, month, day, 0, 0, 0, 0, time.UTC) // there, no day lacks its midnight
	days := strings.NewReplacer("TODAY", today.Format(time.DateOnly), "YESTERDAY", today.AddDate(0, 0, -1).Format(time.DateOnly))
	for _, dated := range []string{text, "TODAY " + text} {
		if clock, ok := parseAny(clockLayouts, days.Replace(dated)); ok {
			return firstAt(clock, now.Location()), true
		}
	}
	return time.Time{}, false
}

// parseAny parses a text with the first layout that fits. A space may replace the T.
func parseAny(layouts []string, text string) (time.Time, bool) {
	for _, layout := range layouts {
		for _, form := range []string{text, strings.Replace(text, " ", "T", 1)} {
			if t, err := time.Parse(layout, form); err == nil {
				return t, true
			}
		}
	}
	return time.Time{}, false
}

// Future returns a message if ms, which Parse has returned for a text, is after now. Otherwise it returns "".
func Future(text string, ms int64, now time.Time) string {
	if ms <= now.UnixMilli() {
		return ""
	}
	message := fmt.Sprintf("%s is in the future (%s)", text, time.UnixMilli(ms).In(now.Location()).Format("2006-01-02 15:04:05 MST"))
	if _, err := Parse("yesterday "+text, now); err == nil {
		message += fmt.Sprintf("; for the day before, write 'yesterday %s'", text)
	}
	return message
}
