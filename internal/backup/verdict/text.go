package verdict

import (
	"fmt"
	"strings"
	"time"

	"klogfs/internal/backup"
	"klogfs/internal/backup/aside"
	"klogfs/internal/base/usertext"
)

// Lines describes the backup for people, without its problems. The last line says what it is.
func (v *Verdict) Lines() []string {
	lines := append([]string{}, v.Notes...)
	lines = append(lines, v.asideLines()...)
	if v.Comparison != nil {
		lines = append(lines, v.comparisonText())
	}
	summary := v.summary()
	if len(v.OnlyTopics) > 0 {
		summary += "; only the topics that match " + strings.Join(v.OnlyTopics, ", ") + " were checked"
	}
	lines = append(lines, summary)
	for i, line := range lines {
		lines[i] = usertext.Escape(line)
	}
	return lines
}

func (v *Verdict) summary() string {
	text := fmt.Sprintf("%s with %s and %s; %s", v.originText(),
		usertext.Count(v.Topics, "topic", "topics"), usertext.Count(v.Groups, "group", "groups"), v.ageText())
	missed := v.MissedOffsets
	if v.Comparison != nil && !v.mirrorRuns {
		missed += v.Comparison.GoneOffsets
	}
	if len(v.TombstonesInDoubt) > 0 {
		text += "; it may lack tombstones or markers"
	}
	switch {
	case v.Kind != backup.KindMirror:
		return text
	case missed == 0 && len(v.SetAside) == 0 && len(v.TombstonesInDoubt) == 0:
		return text + "; nothing missed or set aside"
	}
	return fmt.Sprintf("%s; %s missed, %s set aside", text,
		usertext.Count(missed, "offset", "offsets"), usertext.Count(len(v.SetAside), "directory", "directories"))
}

func (v *Verdict) originText() string {
	cluster := "an unknown cluster"
	if v.ClusterID != "" {
		cluster = "cluster " + v.ClusterID
	}
	switch {
	case v.Kind == backup.KindMirror && v.mirrorRuns:
		return "a running mirror of " + cluster
	case v.Kind == backup.KindMirror:
		return "a mirror of " + cluster
	case v.Kind == backup.KindSetAside:
		return "a copy that was set aside from " + cluster
	case v.Kind == backup.KindStore:
		return "a store, served as " + cluster + ","
	case v.Kind == backup.KindBroker:
		return "a broker's logs of " + cluster
	}
	return "logs of " + cluster
}

func (v *Verdict) ageText() string {
	switch {
	case v.AgeSeconds == nil && v.Kind == backup.KindMirror:
		return "not known to have ever been up to date"
	case v.AgeSeconds == nil:
		return "its age is unknown"
	case v.UpToDate.IsZero():
		return fmt.Sprintf("its newest record is from %s, %s ago", dateText(v.NewestRecord), durationText(v.age()))
	}
	return fmt.Sprintf("last up to date at %s, %s ago", dateText(v.UpToDate), durationText(v.age()))
}

func (v *Verdict) asideLines() (lines []string) {
	const most = 10
	for _, a := range v.SetAside[:min(len(v.SetAside), most)] {
		line := "set aside: " + a.entry.String()
		if a.entry.HasRestoreCommand() {
			line += "; to bring them back: " + a.entry.RestoreCommand(aside.AnyCluster)
		}
		lines = append(lines, line)
	}
	if more := len(v.SetAside) - most; more > 0 {
		lines = append(lines, fmt.Sprintf("set aside: %d more", more))
	}
	return lines
}

func (v *Verdict) comparisonText() string {
	c := v.Comparison
	text := fmt.Sprintf("compared %s of %s with the cluster",
		usertext.Count(c.Batches, "batch", "batches"), usertext.Count(c.Partitions, "partition", "partitions"))
	var behind []string
	if c.BehindRecords > 0 {
		records := usertext.Count(c.BehindRecords, "record", "records")
		behind = append(behind, records+" in "+usertext.Count(c.BehindPartitions, "partition", "partitions"))
	}
	if c.GoneOffsets > 0 {
		behind = append(behind, usertext.Count(c.GoneOffsets, "deleted offset", "deleted offsets"))
	}
	if c.BehindGroups > 0 {
		behind = append(behind, "the commits of "+usertext.Count(c.BehindGroups, "group", "groups"))
	}
	switch {
	case behind == nil && len(v.Problems) > 0:
		return text
	case behind == nil:
		return text + ": the backup isn't behind"
	}
	text += ": the backup is behind by " + strings.Join(behind, " and by ")
	if v.AgeSeconds != nil {
		text += ", from the last " + durationText(v.age())
	}
	return text
}

// durationText returns a duration as --max-age takes it, without units that are 0.
func durationText(d time.Duration) string {
	const day = 24 * time.Hour
	if d < time.Minute {
		return d.String()
	}
	text := ""
	for _, unit := range []struct {
		length time.Duration
		name   string
	}{{day, "d"}, {time.Hour, "h"}, {time.Minute, "m"}, {time.Second, "s"}} {
		if d >= unit.length {
			text += fmt.Sprint(int64(d/unit.length), unit.name)
			d %= unit.length
		}
	}
	return text
}
