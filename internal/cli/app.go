package cli

import (
	"io"

	"github.com/urfave/cli/v2"
)

// App returns all commands and flags, also the hidden ones, for tests that describe them. To run a command, use Run.
func App() *cli.App { return newApp(io.Discard, io.Discard) }
