package cli

import (
	"strings"

	"github.com/urfave/cli/v2"
)

// The library shows a flag that may be repeated twice, as in "--topic GLOB [ --topic GLOB ]". That doubles the width of the
// first column for all flags, and their descriptions say it already.
func init() {
	describe := cli.FlagStringer
	cli.FlagStringer = func(f cli.Flag) string {
		names, description, _ := strings.Cut(describe(f), "\t")
		names, _, _ = strings.Cut(names, " [ ")
		return names + "\t" + description
	}
}
