package cli

import (
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/location"
	"klogfs/internal/source/open"
)

func restoreFlags() []cli.Flag {
	return slices.Concat(
		[]cli.Flag{
			boolFlag("dry-run", "only print the plan"),
			jsonFlag("topic and group"),
			&cli.DurationFlag{Name: "timeout", Value: 2 * time.Minute, Usage: "fail after `DURATION` without progress"},
		},
		group("Select",
			topicsFlag("restore"),
			&cli.StringSliceFlag{Name: "exclude", Usage: "leave out the topics that match `GLOB`; may be repeated"},
			&cli.StringSliceFlag{Name: "rename", Usage: "`OLD=NEW`: restore the topic OLD as NEW; may be repeated"},
			&cli.StringFlag{Name: "since", Usage: "begin at `TIME`; only into a running cluster"},
			&cli.StringFlag{Name: "until", Usage: "end at `TIME`, inclusive, such as 2026-12-17T14:00 or -15m"},
		),
		group("Damage",
			boolFlag("verify", "check all records first, even if a bucket must send them twice"),
			boolFlag("quick", "with reflinks, check only the ends of the segments"),
			&cli.StringFlag{Name: "on-corrupt", Value: "stop", Usage: "`ACTION`: stop at damage, or skip it and restore the rest"},
			boolFlag("accept-loss", "only warn if records or parts of transactions are missing"),
		),
		restoreClusterFlags(),
		restoreDirectoryFlags(),
		group("Into log directories", boolFlag("print-create", "only print a script that creates the topics")),
		bucketFlags(),
		group("Bucket",
			&cli.StringFlag{Name: "cache-dir", DefaultText: "$TMPDIR or /var/tmp", Usage: "keep downloaded blocks in `DIR`"},
			&cli.StringFlag{Name: "cache-size", Usage: "keep at most `BYTES` of downloaded blocks"},
		),
	)
}

// restoreClusterFlags returns the flags that are only for a running cluster. So is --since.
func restoreClusterFlags() []cli.Flag {
	return slices.Concat(
		group("Into a running cluster",
			boolFlag("append", "add to topics that have records, or another cleanup.policy"),
			&cli.IntFlag{Name: "replication-factor", DefaultText: "as in the backup", Usage: "create topics with `N` replicas"},
			&cli.StringFlag{Name: "rate", Usage: "send and read back at most `BYTES` a second, such as 50MB"},
			&cli.StringFlag{Name: "state-dir", DefaultText: "~/.local/state/klogfs/restore", Usage: "keep progress in `DIR`"},
		),
		group("Move to a running cluster", restoreMoveFlags()...),
		group("Schemas of a running cluster", restoreSchemaFlags()...),
		loginFlags(),
	)
}

// restoreDirectoryFlags returns the flags that are only for log directories.
func restoreDirectoryFlags() []cli.Flag {
	return group("Into log directories",
		&cli.StringSliceFlag{Name: "controller", Usage: "also write a controller's directory: `ID=DIR`; may be repeated"},
		&cli.StringFlag{Name: "cluster-id", Usage: "give the new cluster this `ID` instead of a random one"},
		&cli.StringFlag{Name: "scram-passwords", Usage: "read lines user=password for SCRAM users from `FILE`"},
		boolFlag("into-existing", "fill new topics in the directories of stopped brokers"),
	)
}

func isClusterRestore(c *cli.Context) bool { return c.NArg() == 2 && open.IsCluster(c.Args().Get(1)) }

// checkRestoreTarget refuses the flags that are for the other kind of target.
func checkRestoreTarget(c *cli.Context) error {
	const onlyCluster = "is only for a running cluster"
	switch {
	case open.IsCluster(c.Args().First()):
		return fmt.Errorf("%w; to restore into a cluster, give the backup first", errCluster)
	case isClusterRestore(c):
		return refuseFlags(c, "is only for log directories, not for a running cluster", flagNames(restoreDirectoryFlags())...)
	case c.IsSet("timeout") && !location.IsBucket(location.Address(c.Args().First())):
		return usage("--timeout %s, or a backup in a bucket", onlyCluster)
	case c.IsSet("since"):
		return usage("--since %s, because log directories get each log from its start: give kafka://HOST:PORT as the target, "+
			"or restore all records, and remove the older ones with klogfs delete-records", onlyCluster)
	}
	return refuseFlags(c, onlyCluster+": give kafka://HOST:PORT as the target", flagNames(restoreClusterFlags())...)
}
