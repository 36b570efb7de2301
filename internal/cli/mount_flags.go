package cli

import (
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/timestamp"
)

func mountFlags() []cli.Flag {
	cluster := slices.Concat(clientFlags(), bucketFlags())
	login := slices.IndexFunc(cluster, func(flag cli.Flag) bool { return flag.Names()[0] == "command-config" })
	usual := group("",
		boolFlag("daemon", "run in the background once the mount is ready"),
		boolFlag("read-only", "never write to the log directories or the cluster"),
		boolFlag("create", "create a store if LOGDIR is missing or empty"),
		topicsFlag("show only"),
		cluster[login],
		boolFlag("allow-delete", "let writers and clients delete topics, records, keys and committed offsets, also by a setting"),
	)
	cluster = slices.Delete(cluster, login, login+1)
	sharing := []cli.Flag{
		&cli.StringSliceFlag{Name: "exclude", Usage: "hide the topics that match `GLOB`; may be repeated"},
		boolFlag("allow-other", "let other users access the mount"),
		&cli.StringFlag{Name: "uid", Value: strconv.Itoa(os.Getuid()), DefaultText: "you", Usage: "give all files to `USER`"},
		&cli.StringFlag{Name: "gid", Value: strconv.Itoa(os.Getgid()), DefaultText: "yours", Usage: "give all files to `GROUP`"},
		&cli.StringFlag{Name: "umask", Value: "022", Usage: "remove the permissions in the octal `MASK`"},
		&cli.StringSliceFlag{Name: "o", Usage: "`OPTIONS`: take flags in the form of fstab, such as ro,cache_size=2GB"},
	}
	store := append(configFlags(),
		boolFlag("adopt", "turn a stopped broker's directory into a store, permanently"),
		boolFlag("wait-for-lock", "wait up to 30 seconds for a store that is in use"),
	)
	listen := &cli.StringSliceFlag{Name: "listen", Usage: "also accept Kafka's clients on `HOST:PORT`"}
	return slices.Concat(
		usual,
		group("Other users and fstab", sharing...),
		group("Store", store...),
		group("Reading and writing", mountRecordFlags()...),
		group("Cluster or bucket", cluster...),
		schemaFlags(),
		group("Kafka's clients", append([]cli.Flag{listen}, listenFlags()...)...),
		group("Monitoring", append(monitoringFlags(), boolFlag("debug-fuse", "log every FUSE request"))...),
	)
}

func mountRecordFlags() []cli.Flag {
	return []cli.Flag{
		isolationFlag(),
		onCorruptFlag(),
		acceptLossFlag(),
		&cli.StringFlag{
			Name:        "grace",
			DefaultText: "no limit",
			Usage:       "read less for time/T1..T2, by assuming that timestamps are at most `DURATION` out of order",
		},
		&cli.StringFlag{Name: "compression", Value: "none", Usage: "`CODEC`: compress records with gzip, snappy, lz4 or zstd"},
		partitionerFlag("the topic's"),
		boolFlag("write-behind", "let a write return before the cluster has its lines"),
		&cli.IntFlag{Name: "list-limit", Value: 1000, Usage: "list the newest `N` offsets, or all with 0"},
		boolFlag("exact-sizes", "give every program exact file sizes, however long it takes"),
		&cli.StringSliceFlag{Name: "estimate-for", Usage: "give the programs `NAMES` an estimated file size at once"},
		&cli.StringFlag{Name: "cache-dir", Usage: "keep cached records, file sizes and schemas in `DIR`"},
		&cli.StringFlag{Name: "cache-size", Value: defaultCacheSize, Usage: "cache `BYTES` of a cluster or bucket on disk"},
		decodeMemoryFlag(),
		boolFlag("warm", "load the newest records into the page cache"),
		&cli.StringFlag{Name: "warm-recent", Value: warmRecent, Usage: "`BYTES|DURATION`: limit --warm to the newest records, by size or age"},
		&cli.StringFlag{Name: "warm-rate", Value: warmRate, Usage: "let --warm read `BYTES` per second"},
	}
}

// parseGrace returns the value of --grace, or nil if it isn't given.
func parseGrace(c *cli.Context) (grace *time.Duration, _ error) {
	if c.IsSet("grace") {
		given, err := timestamp.ParseDuration(c.String("grace"))
		if err != nil {
			return nil, usage("--grace %q is %v", c.String("grace"), err)
		}
		grace = &given
	}
	return grace, nil
}

// monitoringFlags returns the flags of mount and serve for their log and metrics.
func monitoringFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "metrics-listen", Usage: "serve Prometheus metrics on `ADDRESS`, such as localhost:9308"},
		&cli.StringFlag{Name: "log-file", Usage: "append log messages to `FILE`"},
		boolFlag("syslog", "without --log-file, log to syslog, as --daemon does"),
		&cli.StringFlag{Name: "log-level", Value: "info", Usage: "`LEVEL`: the least severe messages to log: debug, info, warn or error"},
		&cli.StringFlag{Name: "log-format", Value: "text", Usage: "`FORMAT`: write log messages as text or json"},
	}
}
