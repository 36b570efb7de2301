package cli

import (
	"fmt"
	"slices"
)

// Exit codes.
const (
	exitFailed  = 1 // the command failed
	exitUsage   = 2 // the command line is wrong
	exitDamaged = 3 // the command succeeded, but found damaged data
)

// The exit codes of cat are those of grep.
const (
	exitNothingFound = 1
	exitTrouble      = 2
)

// exitStatus has the meanings of a command's exit codes, by code. The help and the man pages are written from it.
type exitStatus []string

var usualStatus = exitStatus{0: "success", exitFailed: "the command failed", exitUsage: "the command line is wrong"}

// exitStatuses has the commands that don't have usualStatus. "" stands for klogfs as a whole.
var exitStatuses = map[string]exitStatus{
	"":         withDamage("damaged data was found"),
	"cat":      {0: "a record was found", exitNothingFound: "no record was found", exitTrouble: "an error occurred"},
	"check":    withDamage("there is damage"),
	"dump-log": withDamage("there is damage"),
	"recover":  withDamage("records that were already synced to disk are damaged or lost"),
	"restore":  withDamage("the backup is damaged"),
}

func withDamage(when string) exitStatus { return append(slices.Clip(usualStatus), when) }

// exitHelp returns the end of a command's description.
func exitHelp(command string) string {
	if exitStatuses[command] == nil {
		return ""
	}
	help := "\n\nExit codes:"
	for code, meaning := range exitStatuses[command] {
		help += fmt.Sprintf("\n  %d  %s", code, meaning)
	}
	return help
}
