package e2e

import (
	"os"
	"path"
	"regexp"
	"slices"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"klogfs/internal/cli"
	"klogfs/internal/test/fixture"
)

const scriptDir = "testdata/script"

// shortScripts run in make test. The others are left to make test-all.
var shortScripts = []string{
	"about", "adopt", "backup", "cat_compact", "check", "commands_page", "consume", "encode_values", "every_file", "groups", "mirror_age",
	"missing_dirs", "produce_read", "recover", "removals", "restore_twice", "retention", "schemas", "serve_command", "tail", "terminal",
	"times",
}

func TestScripts(t *testing.T) {
	require(t, "/dev/fuse", "bash")
	params := scriptParams(t)
	params.Dir = scriptDir
	setup := params.Setup
	params.Setup = func(env *testscript.Env) error {
		if script := env.T().(testing.TB); !slices.Contains(shortScripts, path.Base(script.Name())) {
			fixture.Long(script)
		}
		return setup(env)
	}
	testscript.Run(t, params)
}

// TestShortScriptsHaveEachCommand keeps a command from being tested only in make test-all.
func TestShortScriptsHaveEachCommand(t *testing.T) {
	var all []byte
	for _, name := range shortScripts {
		script, err := os.ReadFile(path.Join(scriptDir, name+".txtar"))
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, script...)
	}
	for _, command := range cli.App().Commands {
		if !command.Hidden && !regexp.MustCompile(`(?m)^[^#\n]*klogfs `+command.Name+`\b`).Match(all) {
			t.Errorf("none of shortScripts runs klogfs %s", command.Name)
		}
	}
}
