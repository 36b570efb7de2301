package promises

import (
	"flag"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	klogfs "klogfs/internal/cli"
)

// TestCommands holds the commands and their flags, under all their names.
func TestCommands(t *testing.T) {
	app, now := klogfs.App(), facts{}
	app.Setup() // adds --version
	describeCommand(t, now, app.Name, &cli.Command{Flags: app.Flags, Subcommands: app.Commands})
	hold(t, "commands.txt", now)
}

func describeCommand(t *testing.T, now facts, name string, command *cli.Command) {
	t.Helper()
	now.add("%s", name)
	for _, f := range command.Flags {
		if !command.Hidden { // only klogfs passes the flags of a hidden command
			describeFlag(t, now, name, f.(cli.DocGenerationFlag))
		}
	}
	for _, sub := range command.Subcommands {
		for _, subName := range sub.Names() {
			describeCommand(t, now, name+" "+subName, sub)
		}
	}
}

// ownDefaults are the flags whose defaults depend on the user.
var ownDefaults = []string{"uid", "gid"}

// formerlySingle are the flags that may be repeated now, and still have the default of their single value.
var formerlySingle = []string{"listen", "advertise"}

func describeFlag(t *testing.T, now facts, command string, f cli.DocGenerationFlag) {
	t.Helper()
	set := flag.NewFlagSet(command, flag.ContinueOnError)
	check(t, f.Apply(set))
	for _, name := range f.Names() {
		spelled := command + " --" + name
		if len(name) == 1 {
			spelled = command + " -" + name
		}
		switch value := set.Lookup(name).DefValue; {
		case !f.TakesValue():
			now.add("%s takes no value, default %s", spelled, value)
		case slices.Contains(ownDefaults, name):
			now.add("%s takes a value", spelled)
		default:
			now.add("%s takes a value, default %q", spelled, value)
		}
		if list, ok := f.(*cli.StringSliceFlag); ok && slices.Contains(formerlySingle, name) {
			now.add("%s takes a value, default %q", spelled, strings.Join(set.Lookup(list.Name).Value.(*cli.StringSlice).Value(), ","))
		}
		switch f.(type) {
		case *cli.StringSliceFlag, *cli.GenericFlag:
			now.add("%s may be repeated", spelled)
		}
		for _, variable := range f.GetEnvVars() {
			now.add("%s is set by $%s", spelled, variable)
		}
	}
}
