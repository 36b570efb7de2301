package cli

import (
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/timestamp"
)

// timeFlag returns the value of a flag in milliseconds since 1970. It warns about an unlikely number.
func timeFlag(c *cli.Context, name string, now time.Time) (int64, error) {
	ms, err := timestamp.Parse(c.String(name), now)
	if err != nil {
		return 0, usage("--%s %v", name, err)
	}
	if now.Location() == time.Local {
		warnOfZone(c)
	}
	if warning := timestamp.Warning(c.String(name)); warning != "" {
		warn(c, "--%s %s", name, warning)
	}
	return ms, nil
}

// warnOfZone warns if Go takes TZ for UTC because it has no such zone. It doesn't know rules such as CET-1.
func warnOfZone(c *cli.Context) {
	zone := strings.TrimPrefix(os.Getenv("TZ"), ":")
	if time.Local.String() == "UTC" && !slices.Contains([]string{"", "UTC", "UTC0", "GMT0"}, zone) {
		warn(c, "TZ=%s is unknown, so local times are in UTC: use a name such as Europe/Berlin", zone)
	}
}
