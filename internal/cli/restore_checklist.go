package cli

import (
	"io"

	"klogfs/internal/restore/checklist"
)

var checklistLabels = map[checklist.Kind]string{
	checklist.Same:    "same",
	checklist.Differs: "differs",
	checklist.Unseen:  "not seen",
	checklist.ToDo:    "to do",
}

// printChecklist prints a line for each item.
func printChecklist(w io.Writer, list checklist.List) {
	for _, item := range list {
		text := item.Text
		if item.Command != "" {
			text += "; run: " + item.Command
		}
		printLine(w, "klogfs: %s: %s", checklistLabels[item.Kind], text)
	}
}
