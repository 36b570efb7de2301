package cli

import (
	"encoding/json"
	"errors"
	"log/slog"
	"strings"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/usertext"
	"klogfs/logstore"
)

func logDirsCommand() *cli.Command {
	return &cli.Command{
		Name:  "log-dirs",
		Usage: "print the sizes of partitions, like kafka-log-dirs.sh",
		Description: `  klogfs log-dirs --describe --log-dirs /var/lib/kafka/data
  klogfs log-dirs --describe --mount /mnt/log --topic-list orders,audit | jq .`,
		OnUsageError: usageError,
		Action:       logDirsAction,
		Flags: append(storeFlags(),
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
	mount, err := mountFlag(c)
	if err != nil {
		return err
	}
	if !c.Bool("describe") {
		return usage("log-dirs needs --describe")
	}
	dirs, err := logDirsFlag(c)
	if err != nil {
		return err
	}
	wanted := topicFilter(c.String("topic-list"))
	var report *logDirsReport
	if mount != "" {
		report, err = mountedLogDirs(c, mount, wanted)
	} else {
		report, err = openLogDirs(dirs, wanted)
	}
	if err != nil {
		return hint(err)
	}
	return json.NewEncoder(c.App.Writer).Encode(report)
}

// topicFilter returns a function that reports whether a topic is in the list. An empty list
// has all topics. As in Kafka's tool, __cluster_metadata is never included.
func topicFilter(list string) func(string) bool {
	names := map[string]bool{}
	for _, name := range usertext.SplitList(list) {
		names[name] = true
	}
	return func(topic string) bool {
		return topic != "__cluster_metadata" && (len(names) == 0 || names[topic])
	}
}

// openLogDirs opens log directories read-only and returns their report.
func openLogDirs(dirs []string, wanted func(string) bool) (*logDirsReport, error) {
	store, err := logstore.Open(dirs, logstore.Options{Log: slog.New(slog.DiscardHandler), ReadOnly: true, MustExist: true})
	if err != nil {
		return nil, err
	}
	report := newReport(store.NodeID(), store.LogDirs())
	for _, p := range store.Partitions() {
		if wanted(p.TopicPartition().Topic) {
			report.add(p.LogDir(), p.Name(), p.Bytes())
		}
	}
	return report, store.Close()
}

// mountedLogDirs returns the report of a mounted store, from the files of the mount.
func mountedLogDirs(c *cli.Context, point string, wanted func(string) bool) (*logDirsReport, error) {
	m, err := openMount(c, point)
	if err != nil {
		return nil, err
	}
	root, err := m.Status()
	if err != nil {
		return nil, err
	}
	partitions, err := m.Partitions()
	report := newReport(root.NodeID, root.LogDirs)
	for _, tp := range partitions {
		if !wanted(tp.Topic) {
			continue
		}
		switch p, err := m.PartitionStatus(tp); {
		case err == nil:
			report.add(p.LogDir, tp.String(), p.Bytes)
		case !errors.Is(err, logstore.ErrUnknownTopic): // else it was deleted after it was listed
			return nil, err
		}
	}
	return report, err
}

func newReport(node int, dirs []string) *logDirsReport {
	b := brokerReport{Broker: node}
	for _, dir := range dirs {
		b.LogDirs = append(b.LogDirs, logDirReport{LogDir: strings.TrimSuffix(dir, "/"), Partitions: []partitionReport{}})
	}
	return &logDirsReport{Brokers: []brokerReport{b}, Version: 1}
}

func (r *logDirsReport) add(dir, partition string, size int64) {
	for i := range r.Brokers[0].LogDirs {
		if d := &r.Brokers[0].LogDirs[i]; d.LogDir == dir {
			d.Partitions = append(d.Partitions, partitionReport{Partition: partition, Size: size})
		}
	}
}
