package cli

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/source"
	"klogfs/logstore"
	"klogfs/logstore/config"
)

func topicListCommand() *cli.Command {
	own := append(topicReadFlags("list"), boolFlag("long", "also print partitions, records, bytes and the last record's time"))
	return &cli.Command{
		Name: "list", Usage: "print the names of topics", ArgsUsage: "[SOURCE] [GLOB]...", OnUsageError: usageError,
		Description: `  klogfs topic list kafka://broker:9092 --exclude-internal
  klogfs topic list /var/lib/kafka/data --topic 'order*' --long
  klogfs topic list s3://backups/prod --json

Prints the names of all topics, or of those that --topic selects, in alphabetical order. With --long, the number of records is the
difference of offsets, so it includes transactions' markers and the records that compaction has removed. Bytes are those of one replica.
SOURCE is kafka://HOST:PORT, a mount point, log directories or a bucket.`,
		Flags: slices.Concat(group("Topics", own...), sourceFlags(), bucketFlags()),
		Action: func(c *cli.Context) error {
			return withTopics(c, func(s source.Source) error { return topicList(c, s) })
		},
	}
}

func topicDescribeCommand() *cli.Command {
	own := append(topicReadFlags("describe"),
		boolFlag("if-exists", "skip a topic that does not exist"),
		boolFlag("all", "also print default configurations, and each value's source"),
		boolFlag("topics-with-overrides", "print only the topics that set a configuration"),
	)
	var filters []cli.Flag
	for _, f := range replicaFilters {
		filters = append(filters, boolFlag(f.flag, f.usage))
	}
	return &cli.Command{
		Name: "describe", Usage: "print the partitions and the configuration of topics", ArgsUsage: "[SOURCE] [GLOB]...", OnUsageError: usageError,
		Description: `  klogfs topic describe kafka://broker:9092 orders
  klogfs topic describe kafka://broker:9092 --under-replicated-partitions
  klogfs topic describe /mnt/log --topic orders --all --json

Describes all topics, or those that --topic selects. Only a cluster or its mount knows the leaders and replicas.
SOURCE is kafka://HOST:PORT, a mount point, log directories or a bucket.`,
		Flags: slices.Concat(group("Topics", own...), group("Only partitions with", filters...), sourceFlags(), bucketFlags()),
		Action: func(c *cli.Context) error {
			return withTopics(c, func(s source.Source) error { return topicDescribe(c, s) })
		},
	}
}

func topicReadFlags(verb string) []cli.Flag {
	return []cli.Flag{
		// The default of describe's --topic must stay "". That of topicsFlag is an empty list.
		&cli.GenericFlag{Name: "topic", Value: new(verbatim), Usage: verb + " the topics that match `GLOB`; may be repeated"},
		boolFlag("exclude-internal", "leave out Kafka's own topics, such as __consumer_offsets"),
		jsonFlag("topic"),
	}
}

// topicsToShow returns the topics that --topic and --exclude-internal select, sorted.
func topicsToShow(c *cli.Context, s source.Source) (names []string, err error) {
	if strings.Join(givenNames(c, "topic"), "") == "" { // as in Kafka's script, an empty --topic selects all
		names, err = s.TopicNames(c.Context)
	} else {
		names, err = selectedTopics(c, s)
	}
	if c.Bool("exclude-internal") {
		names = slices.DeleteFunc(names, coordinator.IsStateTopic)
	}
	return names, err
}

func selectedTopics(c *cli.Context, s source.Source) ([]string, error) {
	topics, err := topicsOf(c)
	if err != nil {
		return nil, err
	}
	names, err := matchTopics(c, s, topics)
	if err == nil && len(names) == 0 && c.Command.Name == "describe" && !c.Bool("if-exists") {
		return nil, fmt.Errorf("there is nothing to describe: %w", logstore.ErrUnknownTopic)
	}
	return names, err
}

// listedTopic is a line of topic list --json.
type listedTopic struct {
	Topic    string `json:"topic"`
	Internal bool   `json:"internal"`
}

func topicList(c *cli.Context, s source.Source) error {
	if c.Bool("long") {
		return topicListLong(c, s)
	}
	names, failed := topicsToShow(c, s)
	for _, name := range names {
		var err error
		if c.Bool("json") {
			err = printJSON(c, listedTopic{name, coordinator.IsStateTopic(name)})
		} else {
			_, err = fmt.Fprintln(c.App.Writer, nameCell(c.App.Writer, name))
		}
		if err != nil {
			return err
		}
	}
	return failed
}

// A replicaFilter selects partitions by the rules of kafka-topics.sh.
type replicaFilter struct {
	flag, usage string
	needsMinISR bool
	selects     func(r logstore.Replicas, minISR int) bool
}

var replicaFilters = []replicaFilter{
	{"under-replicated-partitions", "a replica that is not in sync", false, func(r logstore.Replicas, _ int) bool {
		return len(r.InSync) < len(r.All)
	}},
	{"unavailable-partitions", "no leader", false, func(r logstore.Replicas, _ int) bool {
		return r.Leader < 0
	}},
	{"under-min-isr-partitions", "fewer replicas in sync than min.insync.replicas", true, func(r logstore.Replicas, minISR int) bool {
		return r.Leader < 0 || len(r.InSync) < minISR
	}},
	{"at-min-isr-partitions", "exactly min.insync.replicas replicas in sync", true, func(r logstore.Replicas, minISR int) bool {
		return len(r.InSync) == minISR
	}},
}

// describedTopic is a line of topic describe --json.
type describedTopic struct {
	listedTopic
	TopicID           string `json:"topicId"`
	PartitionCount    int    `json:"partitionCount"`
	ReplicationFactor int    `json:"replicationFactor,omitempty"`
	// Config is null if the cluster doesn't tell it.
	Config     map[string]string       `json:"config"`
	Effective  map[string]config.Value `json:"effective,omitempty"`
	Partitions []describedPartition    `json:"partitions"`
	// Missing has the partitions that are on other disks. PartitionCount includes them.
	Missing []int32 `json:"missingPartitions,omitempty"`
}

type describedPartition struct {
	Partition int32 `json:"partition"`
	// Replicas is nil unless the source is a cluster.
	*partitionReplicas
}

type partitionReplicas struct {
	Leader   int32   `json:"leader"`
	Replicas []int32 `json:"replicas"`
	ISR      []int32 `json:"isr"`
}

func topicDescribe(c *cli.Context, s source.Source) error {
	filters := slices.DeleteFunc(slices.Clone(replicaFilters), func(f replicaFilter) bool { return !c.Bool(f.flag) })
	switch {
	case len(filters) == 0:
	case c.Bool("topics-with-overrides"), c.Bool("all"):
		return usage("--%s can't be combined with --topics-with-overrides or --all", filters[0].flag)
	case len(s.Info().LogDirs) > 0:
		return fmt.Errorf("--%s needs a cluster: the log directories of %s don't show replicas", filters[0].flag, s.Info().Name)
	}
	names, err := topicsToShow(c, s)
	if err != nil {
		return err
	}
	for _, name := range names {
		t, err := readTopic(c, s, name, filters)
		isNamed := slices.Contains(givenNames(c, "topic"), name) && !c.Bool("if-exists")
		switch {
		case errors.Is(err, logstore.ErrUnknownTopic) && !isNamed: // deleted after it was listed
			continue
		case err != nil:
			return explainTopic(c, s, name, err)
		case len(filters) > 0 && len(t.Partitions) == 0, c.Bool("topics-with-overrides") && len(t.Config) == 0:
			continue
		case c.Bool("json"):
			err = printJSON(c, t)
		default:
			_, err = io.WriteString(c.App.Writer, t.text(c.App.Writer, len(filters) == 0, !c.Bool("topics-with-overrides")))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// readTopic returns a topic with the partitions that any of the filters selects. Without filters, it has all.
func readTopic(c *cli.Context, s source.Source, name string, filters []replicaFilter) (*describedTopic, error) {
	t, err := s.Topic(c.Context, name)
	if err != nil {
		return nil, err
	}
	d := &describedTopic{listedTopic: listedTopic{name, coordinator.IsStateTopic(name)}, TopicID: t.ID, Missing: t.Missing}
	d.PartitionCount = len(t.Partitions) + len(t.Missing)
	if len(t.Partitions) == 0 && len(t.Missing) > 0 { // its configuration is unknown
		d.Partitions = []describedPartition{}
		return d, nil
	}
	if len(t.Replicas) > 0 {
		d.ReplicationFactor = len(t.Replicas[0].All)
	}
	d.Partitions, err = filterPartitions(c, s, t, filters)
	if err != nil || len(filters) > 0 && (len(d.Partitions) == 0 || !c.Bool("json")) {
		return d, err
	}
	if t.Config == nil {
		t.Config, err = s.TopicConfig(c.Context, name)
	}
	if errors.Is(err, source.ErrUnsupported) && !c.Bool("all") && !c.Bool("topics-with-overrides") {
		warn(c, "the configuration of %s is unknown: %v", name, err)
		return d, nil
	}
	d.Config = map[string]string{}
	maps.Copy(d.Config, t.Config)
	if err == nil && c.Bool("all") {
		d.Effective, err = s.EffectiveConfig(c.Context, name)
	}
	return d, err
}

func filterPartitions(c *cli.Context, s source.Source, t logstore.Topic, filters []replicaFilter) ([]describedPartition, error) {
	if len(filters) > 0 && len(t.Replicas) < len(t.Partitions) {
		return nil, errors.New("its replicas are unknown: give kafka://HOST:PORT")
	}
	minISR := 0
	if slices.ContainsFunc(filters, func(f replicaFilter) bool { return f.needsMinISR }) {
		effective, err := s.EffectiveConfig(c.Context, t.Name)
		if err != nil {
			return nil, err
		}
		if minISR, err = strconv.Atoi(effective["min.insync.replicas"].Value); err != nil {
			return nil, errors.New("the cluster doesn't tell its min.insync.replicas")
		}
	}
	var all []describedPartition
	for i, number := range t.Partitions {
		if len(filters) > 0 && !slices.ContainsFunc(filters, func(f replicaFilter) bool { return f.selects(t.Replicas[i], minISR) }) {
			continue
		}
		p := describedPartition{Partition: number}
		if i < len(t.Replicas) {
			r := t.Replicas[i]
			p.partitionReplicas = &partitionReplicas{r.Leader, append([]int32{}, r.All...), append([]int32{}, r.InSync...)}
		}
		all = append(all, p)
	}
	return all, nil
}

// text returns the lines of kafka-topics.sh --describe for the output w, and then those of kafka-configs.sh --describe --all.
func (t *describedTopic) text(w io.Writer, withHeading, withPartitions bool) string {
	var b strings.Builder
	name := shown(w, t.Topic)
	if withHeading {
		var configs []string
		for key, value := range t.Config {
			configs = append(configs, shown(w, key+"="+value))
		}
		slices.Sort(configs)
		fmt.Fprintf(&b, "Topic: %s\tTopicId: %s\tPartitionCount: %d", name, t.TopicID, t.PartitionCount)
		if t.ReplicationFactor > 0 {
			fmt.Fprintf(&b, "\tReplicationFactor: %d", t.ReplicationFactor)
		}
		if len(t.Missing) > 0 {
			fmt.Fprintf(&b, "\tMissingPartitions: %s", source.ListNumbers(t.Missing))
		}
		if len(t.Missing) < t.PartitionCount {
			fmt.Fprintf(&b, "\tConfigs: %s", strings.Join(configs, ","))
		}
		b.WriteString("\n")
	}
	for _, p := range t.Partitions {
		if !withPartitions {
			break
		}
		fmt.Fprintf(&b, "\tTopic: %s\tPartition: %d", name, p.Partition)
		if p.partitionReplicas != nil {
			fmt.Fprintf(&b, "\tLeader: %s\tReplicas: %s\tIsr: %s", brokerList(p.Leader), brokerList(p.Replicas...), brokerList(p.ISR...))
		}
		b.WriteString("\n")
	}
	for _, key := range slices.Sorted(maps.Keys(t.Effective)) {
		value := t.Effective[key]
		fmt.Fprintf(&b, "\tTopic: %s\tConfig: %s\tSource: %s\n", name, shown(w, key+"="+value.Value), value.Source)
	}
	return b.String()
}

// brokerList returns the IDs of brokers as kafka-topics.sh prints them.
func brokerList(ids ...int32) string {
	names := make([]string, len(ids))
	for i, id := range ids {
		names[i] = "none"
		if id >= 0 {
			names[i] = fmt.Sprint(id)
		}
	}
	return strings.Join(names, ",")
}
