package cli

import (
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/internal/timestamp"
)

// timeFlag returns the value of a flag in milliseconds since 1970. It warns about an unlikely number.
func timeFlag(c *cli.Context, name string, now time.Time) (int64, error) {
	ms, err := timestamp.Parse(c.String(name), now)
	if err != nil {
		return 0, usage("--%s %v", name, err)
	}
	if warning := timestamp.Warning(c.String(name)); warning != "" {
		warn(c, "--%s %s", name, warning)
	}
	return ms, nil
}
