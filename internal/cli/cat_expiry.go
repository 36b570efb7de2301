package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/usertext"
	"klogfs/internal/search"
	"klogfs/internal/source/open"
)

func forceGroupFlag() cli.Flag {
	return boolFlag("force", "also commit for a group that Kafka will expire")
}

// expiringGroups is a cluster, or its mount.
type expiringGroups interface {
	// GroupExpires reports whether the cluster will delete the offsets of a group, whatever is committed.
	GroupExpires(ctx context.Context, group string) (bool, error)
}

// checkExpiry refuses a group whose commits wouldn't last. A later run would take it for a new one, and repeat the whole topic.
func checkExpiry(c *cli.Context, o openSearch, group *search.Group) error {
	cluster, ok := o.in.(expiringGroups)
	if !ok || c.Bool("force") {
		return nil
	}
	expires, err := cluster.GroupExpires(c.Context, group.Name)
	if err != nil {
		return fmt.Errorf("can't tell whether Kafka will expire group %q: %w; to go on anyway, give --force", group.Name, err)
	}
	if !expires {
		return nil
	}
	problem := fmt.Errorf("group %q has had members, so Kafka deletes its offsets a week after the last one has left, "+
		"whatever klogfs commits; give --force if members will come back before that", group.Name)
	if len(group.Offsets) == 0 {
		return fmt.Errorf("%w, or else use a new group", problem)
	}
	reset := "  klogfs groups " + sourceWords(c, o.from) + " --reset-offsets --group "
	return errors.Join(
		fmt.Errorf("%w, or else copy its offsets to a new group, and use that:", problem), //nolint:revive,staticcheck // commands follow
		errors.New(reset+usertext.ShellWord(group.Name)+" --all-topics --to-current --export > offsets.csv"),
		errors.New(reset+usertext.ShellWord(group.Name+"-klogfs")+" --from-file offsets.csv --execute"),
	)
}

// sourceWords returns the source with the flags of its login, for a command that the user can copy.
func sourceWords(c *cli.Context, from open.Address) string {
	return usertext.ShellPath(from.String()) + loginArguments(c)
}
