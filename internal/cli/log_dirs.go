package cli

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/location"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/source/remote"
	"klogfs/logstore/layout"
)

func logDirsCommand() *cli.Command {
	return &cli.Command{
		Name:  "log-dirs",
		Usage: "print the sizes of partitions",
		Description: `  klogfs log-dirs --describe kafka://broker:9092
  klogfs log-dirs --describe /var/lib/kafka/data --topic-list orders,logs
  klogfs log-dirs --json /mnt/log --topic 'order*'

Prints the log directory and the size in bytes of each replica. The command fails if a broker or a directory doesn't answer,
after it has printed the others. SOURCE is kafka://HOST:PORT, a mount point, log directories or a bucket.`,
		ArgsUsage:    "[SOURCE]",
		OnUsageError: usageError,
		Action:       logDirsAction,
		Flags: slices.Concat(
			group("Output", boolFlag("describe", "print one JSON document, as kafka-log-dirs.sh does"), jsonFlag("replica")),
			group("Select",
				topicsFlag("print"),
				&cli.StringFlag{Name: "topic-list", Usage: "print only `TOPICS`, separated by commas"},
				&cli.StringFlag{Name: "broker-list", Usage: "`ID[,ID...]`: print only the directories of these brokers"},
			),
			sourceFlags(), bucketFlags()),
	}
}

// logDirsReport is the JSON output of kafka-log-dirs.sh
// (org.apache.kafka.tools.LogDirsCommand).
type logDirsReport struct {
	Brokers []brokerReport `json:"brokers"`
	Version int            `json:"version"`
}

type brokerReport struct {
	Broker  int32          `json:"broker"`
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

// replicaSize is a line of log-dirs --json.
type replicaSize struct {
	Broker    int32  `json:"broker"`
	LogDir    string `json:"logDir"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Size      int64  `json:"size"`
	OffsetLag int64  `json:"offsetLag"`
	IsFuture  bool   `json:"isFuture"`
}

func logDirsAction(c *cli.Context) error {
	from, err := parseOnlySource(c)
	if err != nil {
		return err
	}
	if !c.Bool("describe") && !c.Bool("json") {
		return usage("log-dirs needs --describe or --json")
	}
	ids, err := brokerIDs(c)
	if err != nil {
		return err
	}
	s, err := openToRead(c, from, source.Options{})
	if err != nil {
		return err
	}
	defer closeSoon(s)
	has, err := logDirTopics(c, s)
	if err != nil {
		return err
	}
	brokers, err := readLogDirs(c, s, ids, has)
	if err != nil {
		return err
	}
	if c.Bool("json") {
		err = printJSONRows(c, replicaSizes(brokers))
	} else {
		err = json.NewEncoder(c.App.Writer).Encode(newLogDirsReport(brokers))
	}
	return cmp.Or(err, logDirFailures(c, brokers))
}

// brokerIDs returns the values of --broker-list.
func brokerIDs(c *cli.Context) (ids []int32, _ error) {
	for _, word := range usertext.SplitList(c.String("broker-list")) {
		id, err := strconv.ParseInt(word, 10, 32)
		if err != nil || id < 0 {
			return nil, usage("--broker-list: %q is not the ID of a broker", word)
		}
		ids = append(ids, int32(id))
	}
	return ids, nil
}

// logDirTopics returns the function that tells which topics --topic and --topic-list select.
func logDirTopics(c *cli.Context, s source.Source) (func(topic string) bool, error) {
	topics, err := topicsOf(c)
	if err == nil {
		_, err = matchTopics(c, s, topics)
	}
	listed := usertext.SplitList(c.String("topic-list"))
	for _, name := range listed {
		_, missing := s.Topic(c.Context, name)
		if isMissingTopic(missing) { // for Kafka's script, that is no error
			warn(c, "%v", explainTopic(c, s, name, missing))
		}
	}
	all := len(topics)+len(listed) == 0
	return func(topic string) bool { // as in Kafka's script, the metadata log is never included
		return topic != layout.MetadataTopic && (all || topics.Has(topic) || slices.Contains(listed, topic))
	}, err
}

// readLogDirs returns the log directories of some brokers, or of all, with the logs of some topics.
func readLogDirs(c *cli.Context, s source.Source, ids []int32, has func(topic string) bool) ([]remote.BrokerDirs, error) {
	live, isCluster := s.(*remote.Store)
	if !isCluster {
		b, err := ownLogDirs(s, has)
		if err == nil && slices.ContainsFunc(ids, func(id int32) bool { return id != b.ID }) {
			err = fmt.Errorf("--broker-list: %s has only the log directories of broker %d", s.Info().Name, b.ID)
		}
		return []remote.BrokerDirs{b}, err
	}
	brokers, err := live.BrokerLogDirs(c.Context, ids)
	for _, b := range brokers {
		for i := range b.Dirs {
			dir := &b.Dirs[i]
			dir.Logs = slices.DeleteFunc(dir.Logs, func(log cluster.StoredLog) bool { return !has(log.Topic) })
			slices.SortFunc(dir.Logs, func(a, b cluster.StoredLog) int {
				return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
			})
		}
	}
	return brokers, err
}

// ownLogDirs is like readLogDirs, for log directories or their mount.
func ownLogDirs(s source.Source, has func(topic string) bool) (b remote.BrokerDirs, _ error) {
	if len(s.Info().LogDirs) == 0 {
		return b, fmt.Errorf("%s is the mount of a cluster, which doesn't show log directories: give kafka://HOST:PORT", s.Info().Name)
	}
	k := s.(source.Keeper)
	logs, err := k.LogSizes(has)
	st, gone := k.Status()
	b.ID = int32(st.NodeID)
	for _, path := range st.LogDirs {
		dir := cluster.LogDir{Path: strings.TrimSuffix(path, "/")}
		for _, log := range logs {
			if location.Show(log.LogDir) == dir.Path {
				tp := naming.TopicPartition{Topic: log.Topic, Partition: log.Partition}
				dir.Logs = append(dir.Logs, cluster.StoredLog{TopicPartition: tp, Bytes: log.Bytes})
			}
		}
		b.Dirs = append(b.Dirs, dir)
	}
	return b, cmp.Or(gone, err)
}

func newLogDirsReport(brokers []remote.BrokerDirs) logDirsReport {
	report := logDirsReport{Brokers: []brokerReport{}, Version: 1}
	for _, b := range brokers {
		if b.Err != nil { // Kafka's format has no place for it
			continue
		}
		broker := brokerReport{Broker: b.ID}
		for _, dir := range b.Dirs {
			d := logDirReport{LogDir: dir.Path, Partitions: []partitionReport{}}
			if dir.Err != nil {
				d.Error = new(dir.Err.Error())
			}
			for _, log := range dir.Logs {
				d.Partitions = append(d.Partitions, partitionReport{log.String(), log.Bytes, log.OffsetLag, log.IsFuture})
			}
			broker.LogDirs = append(broker.LogDirs, d)
		}
		report.Brokers = append(report.Brokers, broker)
	}
	return report
}

func replicaSizes(brokers []remote.BrokerDirs) (all []replicaSize) {
	for _, b := range brokers {
		for _, dir := range b.Dirs {
			for _, log := range dir.Logs {
				all = append(all, replicaSize{b.ID, dir.Path, log.Topic, log.Partition, log.Bytes, log.OffsetLag, log.IsFuture})
			}
		}
	}
	return all
}

// logDirFailures prints the brokers and directories that have failed, and returns an error if there are any.
func logDirFailures(c *cli.Context, brokers []remote.BrokerDirs) (failed error) {
	incomplete := errors.New("the sizes are incomplete")
	for _, b := range brokers {
		if b.Err != nil {
			note(c, "broker %d: %v", b.ID, b.Err)
			failed = incomplete
		}
		for _, dir := range b.Dirs {
			if dir.Err != nil {
				note(c, "log directory %q of broker %d: %v", dir.Path, b.ID, dir.Err)
				failed = incomplete
			}
		}
	}
	return failed
}
