package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/timestamp"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/source/cutoff"
	"klogfs/logstore"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/txn"
)

func deleteRecordsCommand() *cli.Command {
	return &cli.Command{
		Name:      "delete-records",
		Usage:     "delete the oldest records of partitions",
		ArgsUsage: "[SOURCE]",
		Description: `  klogfs delete-records kafka://broker:9092 --topic orders --until -7d
  klogfs delete-records /mnt/log --topic orders:0,2 --until 2026-01-01
  klogfs delete-records data --topic logs --until now --json

Deletes the records before a time, or below the offsets in a file of kafka-delete-records.sh. It doesn't ask, and the records
can't be brought back. SOURCE is kafka://HOST:PORT, log directories, or a mount point whose mount has --allow-delete.`,
		OnUsageError: usageError,
		Action:       deleteRecordsAction,
		Flags: slices.Concat(group("Records",
			&cli.StringSliceFlag{Name: "topic", Usage: "`TOPIC[:PARTITIONS]`: delete in these partitions, as in orders:0,2; may be repeated"},
			&cli.StringFlag{Name: "until", Usage: "delete the records before `TIME`, such as 14:00 or -7d"},
			&cli.StringFlag{Name: "offset-json-file", Usage: "read the offsets from `FILE`, or from standard input for -"},
			jsonFlag("partition"),
		), sourceFlags()),
	}
}

// deletion deletes the records of a partition before an offset.
type deletion struct {
	tp     naming.TopicPartition
	before int64
	// isUndated is set if the deletion ends early, at a record without a timestamp.
	isUndated bool
	// err is the reason if the offset is unknown.
	err error
}

func deleteRecordsAction(c *cli.Context) error {
	from, err := parseOnlySource(c)
	if err != nil {
		return err
	}
	plan, err := parseDeletionFlags(c)
	if err != nil {
		return err
	}
	opts := source.Options{Options: logstore.Options{MustExist: true, Isolation: txn.ReadUncommitted}}
	return withSource(c, from, opts, func(s source.Source) error {
		deletions, err := plan(s)
		if err != nil {
			return inOneLine(err)
		}
		return deleteRecords(c, s, deletions)
	})
}

// parseDeletionFlags returns the function that finds the deletions which the flags ask for.
func parseDeletionFlags(c *cli.Context) (func(source.Source) ([]deletion, error), error) {
	name := c.String("offset-json-file")
	switch {
	case name != "" && (c.IsSet("topic") || c.IsSet("until")):
		return nil, usage("--offset-json-file can't be combined with --topic or --until")
	case c.IsSet("topic") && c.IsSet("until"):
		now := time.Now()
		ms, err := parseTimeFlag(c, "until", now)
		if future := timestamp.Future(c.String("until"), ms, now); future != "" {
			return nil, usage("--until %s; to delete all records so far, give --until now", future)
		}
		return func(s source.Source) ([]deletion, error) { return deletionsUntil(c, s, ms) }, err
	case name == "":
		return nil, usage("delete-records needs --topic and --until, or --offset-json-file")
	}
	file, err := readInput(name, c.App.Reader)
	if err != nil {
		return nil, fmt.Errorf("read --offset-json-file: %w", err)
	}
	deletions, err := parseDeletions(file)
	if err != nil {
		return nil, fmt.Errorf("parse %s: %w", name, err)
	}
	return func(source.Source) ([]deletion, error) { return deletions, nil }, nil
}

// deletionsUntil returns a deletion for each partition of --topic, up to its first record that isn't known to be before a time.
func deletionsUntil(c *cli.Context, s source.Source, ms int64) ([]deletion, error) {
	partitions, err := namedPartitions(c, s)
	if err != nil {
		return nil, err
	}
	var topics source.Topics
	for _, tp := range partitions {
		topics = append(topics, tp.Topic)
	}
	states, err := source.AwaitLogs(c.Context, s.Watch(slices.Compact(topics)), s.Info().Timeout)
	if err != nil {
		return nil, err
	}
	logs := map[naming.TopicPartition]source.State{}
	for _, log := range states {
		logs[log.TopicPartition] = log
	}
	deletions := make([]deletion, len(partitions))
	for i, tp := range partitions {
		log, ok := logs[tp]
		if !ok {
			return nil, fmt.Errorf("%s: %w", tp, logstore.ErrUnknownTopic)
		}
		found, err := cutoff.Find(c.Context, log, ms)
		deletions[i] = deletion{tp: tp, before: found.Offset, isUndated: found.IsUndated, err: err}
	}
	return deletions, nil
}

// errNotDeleted is returned when deleting the records of some partitions failed. The
// reasons are printed with the results.
var errNotDeleted = errors.New("not all records were deleted")

// deletionResult is a line of delete-records --json. It has either the offsets or an error.
type deletionResult struct {
	Topic                string `json:"topic"`
	Partition            int32  `json:"partition"`
	PreviousLowWatermark *int64 `json:"previousLowWatermark,omitempty"`
	LowWatermark         *int64 `json:"lowWatermark,omitempty"`
	Error                string `json:"error,omitempty"`
}

// run deletes the records.
func (d deletion) run(c *cli.Context, s source.Source) deletionResult {
	result := deletionResult{Topic: d.tp.Topic, Partition: d.tp.Partition}
	log, err := s.Log(c.Context, d.tp)
	if err != nil || d.err != nil {
		result.Error = cmp.Or(err, d.err).Error()
		return result
	}
	start, _, err := log.Bounds(c.Context)
	if err == nil { // otherwise the deletion may still work, or has the better error
		result.PreviousLowWatermark = &start
	}
	low, err := log.DeleteRecords(c.Context, d.before)
	if errors.Is(err, partition.ErrNotDeletable) && hasDeletePolicy(c, s, d.tp.Topic) { // a cluster has one error code for both
		err = errors.New("the cluster doesn't let clients delete records: klogfs serve needs --allow-delete")
	}
	if err != nil {
		return deletionResult{Topic: d.tp.Topic, Partition: d.tp.Partition, Error: err.Error()}
	}
	result.LowWatermark = &low
	return result
}

// hasDeletePolicy reports whether the cleanup.policy of a topic is known to allow deleting records.
func hasDeletePolicy(c *cli.Context, s source.Source, topic string) bool {
	effective, err := s.EffectiveConfig(c.Context, topic)
	policy, known := effective["cleanup.policy"]
	return err == nil && known && (policy.Value == "" || strings.Contains(policy.Value, "delete"))
}

// deleteRecords deletes records and prints the same output as Kafka's tool
// (org.apache.kafka.tools.DeleteRecordsCommand).
func deleteRecords(c *cli.Context, s source.Source, deletions []deletion) error {
	w := c.App.Writer
	if !c.Bool("json") {
		fmt.Fprintln(w, "Executing records delete operation")
	}
	var results []deletionResult
	var failed error
	unchanged := 0
	for _, d := range deletions {
		r := d.run(c, s)
		results = append(results, r)
		switch {
		case r.Error != "":
			failed = errNotDeleted
		case d.isUndated:
			note(c, "%s: stopped at offset %d, whose record has no timestamp: to delete it, give --offset-json-file", d.tp, d.before)
		case r.PreviousLowWatermark != nil && *r.PreviousLowWatermark == *r.LowWatermark:
			unchanged++
		}
	}
	switch {
	case len(results) == 0:
		note(c, "nothing was deleted: the file lists no partition")
	case unchanged == len(results):
		note(c, "nothing was deleted: no partition has records before that point")
	case failed != nil:
		noteMissingTopics(c, s, results)
	}
	if c.Bool("json") {
		return cmp.Or(printJSONRows(c, results), failed)
	}
	fmt.Fprintln(w, "Records delete operation completed:")
	for i, r := range results {
		if r.Error != "" {
			fmt.Fprintf(w, "partition: %s\terror: %s\n", deletions[i].tp, shown(w, r.Error))
		} else {
			fmt.Fprintf(w, "partition: %s\tlow_watermark: %d\n", deletions[i].tp, *r.LowWatermark)
		}
	}
	return failed
}

// noteMissingTopics suggests names for the topics that don't exist.
func noteMissingTopics(c *cli.Context, s source.Source, results []deletionResult) {
	seen := map[string]bool{}
	for _, r := range results {
		if r.Error == "" || seen[r.Topic] {
			continue
		}
		seen[r.Topic] = true
		_, err := s.Topic(c.Context, r.Topic)
		if isMissingTopic(err) {
			note(c, "%v", explainTopic(c, s, r.Topic, err))
		}
	}
}

// parseDeletions decodes the file of kafka-delete-records.sh.
func parseDeletions(file []byte) ([]deletion, error) {
	var parsed struct {
		Version    *int `json:"version"`
		Partitions []struct {
			Topic     *string `json:"topic"`
			Partition *int32  `json:"partition"`
			Offset    *int64  `json:"offset"`
		} `json:"partitions"`
	}
	if err := usertext.ParseJSON(file, &parsed); err != nil {
		return nil, err
	}
	if parsed.Version != nil && *parsed.Version != 1 {
		return nil, fmt.Errorf("version %d is not supported, only version 1", *parsed.Version)
	}
	if parsed.Partitions == nil {
		return nil, errors.New(`the field "partitions" is missing`)
	}
	var all []deletion
	seen := map[naming.TopicPartition]bool{}
	for i, p := range parsed.Partitions {
		if p.Topic == nil || p.Partition == nil || p.Offset == nil {
			return nil, fmt.Errorf("partitions[%d] needs topic, partition and offset", i)
		}
		if err := layout.ValidateTopic(*p.Topic); err != nil {
			return nil, err
		}
		tp := naming.TopicPartition{Topic: *p.Topic, Partition: *p.Partition}
		if seen[tp] {
			return nil, fmt.Errorf("%s is listed twice", tp)
		}
		seen[tp] = true
		all = append(all, deletion{tp: tp, before: *p.Offset})
	}
	return all, nil
}

// readInput reads the text of a file, or standard input for -.
func readInput(name string, stdin io.Reader) ([]byte, error) {
	if name != "-" {
		return usertext.ReadFile(name, usertext.MaxList)
	}
	raw, err := usertext.ReadAll(stdin, usertext.MaxList)
	if err != nil {
		return nil, err
	}
	return usertext.Clean(raw)
}
