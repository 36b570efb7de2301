package cli

import (
	"github.com/urfave/cli/v2"

	"klogfs/internal/backup/restore"
	"klogfs/internal/backup/restore/checklist"
	"klogfs/internal/backup/restore/replay"
)

var checklistLabels = map[checklist.Kind]string{
	checklist.Same:    "same",
	checklist.Differs: "differs",
	checklist.Unseen:  "not seen",
	checklist.ToDo:    "to do",
}

// printOutcome ends a restore into a running cluster with its checklist, and with the output of --json.
func printOutcome(c *cli.Context, r *restore.RunningReport, journal *replay.Journal, succeeded bool) error {
	warnings := r.Checklist.Warnings()
	list := warnings
	if c.Bool("final") {
		list = r.Checklist
	}
	for _, item := range list {
		text := item.Text
		if item.Command != "" {
			text += "; run: " + item.Command
		}
		printLine(progressLineOf(c), "klogfs: %s: %s", checklistLabels[item.Kind], text)
	}
	if c.Bool("dry-run") {
		noteDryRun(c)
	}
	if !c.Bool("json") {
		return nil
	}
	isExact := succeeded && c.Bool("final") && !c.Bool("dry-run") && len(warnings) == 0
	return printReplayedJSON(c, r, journal, list, isExact)
}
