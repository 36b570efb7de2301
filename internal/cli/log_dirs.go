package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/location"
	"klogfs/internal/base/usertext"
	"klogfs/internal/source"
)

func logDirsCommand() *cli.Command {
	return &cli.Command{
		Name:  "log-dirs",
		Usage: "print the sizes of partitions, like kafka-log-dirs.sh",
		Description: `  klogfs log-dirs --describe /var/lib/kafka/data
  klogfs log-dirs --describe /mnt/log --topic-list orders,audit | jq .`,
		ArgsUsage:    "[" + storeForms + "|" + bucketForm + "]",
		OnUsageError: usageError,
		Action:       logDirsAction,
		Flags: append(slices.Concat(storeFlags(), bucketFlags()),
			boolFlag("describe", "print the sizes as JSON (required)"),
			&cli.StringFlag{Name: "topic-list", Usage: "print only `TOPICS`, separated by commas"},
		),
	}
}

// logDirsReport is the JSON output of kafka-log-dirs.sh
// (org.apache.kafka.tools.LogDirsCommand).
type logDirsReport struct {
	Brokers []brokerReport `json:"brokers"`
	Version int            `json:"version"`
}

type brokerReport struct {
	Broker  int            `json:"broker"`
	LogDirs []logDirReport `json:"logDirs"`
}

type logDirReport struct {
	Partitions []partitionReport `json:"partitions"`
	Error      *string           `json:"error"`
	LogDir     string            `json:"logDir"`
}

type partitionReport struct {
	Partition string `json:"partition"`
	Size      int64  `json:"size"`
	OffsetLag int64  `json:"offsetLag"`
	IsFuture  bool   `json:"isFuture"`
}

func logDirsAction(c *cli.Context) error {
	from, err := parseStore(c)
	if err != nil {
		return err
	}
	if !c.Bool("describe") {
		return usage("log-dirs needs --describe")
	}
	s, err := openToRead(c, from, source.Options{})
	if err != nil {
		return err
	}
	defer closeSoon(s)
	k, err := keeperOf(c, s)
	if err != nil {
		return err
	}
	topics := usertext.SplitList(c.String("topic-list"))
	logs, err := k.LogSizes(func(topic string) bool { // as in Kafka's tool, __cluster_metadata is never included
		return topic != "__cluster_metadata" && (len(topics) == 0 || slices.Contains(topics, topic))
	})
	st, gone := k.Status()
	if err := cmp.Or(gone, err); err != nil {
		return err
	}
	b := brokerReport{Broker: st.NodeID}
	for _, dir := range st.LogDirs {
		d := logDirReport{LogDir: strings.TrimSuffix(dir, "/"), Partitions: []partitionReport{}}
		for _, log := range logs {
			if location.Show(log.LogDir) == d.LogDir {
				d.Partitions = append(d.Partitions, partitionReport{Partition: fmt.Sprint(log.Topic, "-", log.Partition), Size: log.Bytes})
			}
		}
		b.LogDirs = append(b.LogDirs, d)
	}
	return json.NewEncoder(c.App.Writer).Encode(logDirsReport{Brokers: []brokerReport{b}, Version: 1})
}
