package cli

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/usertext"
	"klogfs/internal/source"
	"klogfs/logstore"
)

func deleteRecordsCommand() *cli.Command {
	return &cli.Command{
		Name:      "delete-records",
		Usage:     "delete the oldest records of partitions, like kafka-delete-records.sh",
		ArgsUsage: sourceArgument,
		Description: `  klogfs delete-records kafka://broker:9092 --offset-json-file offsets.json
  klogfs delete-records /mnt/log --offset-json-file offsets.json

This offsets.json deletes the records of orders-0 below offset 100:

  {"version": 1,
   "partitions": [{"topic": "orders", "partition": 0, "offset": 100}]}

Offset -1 deletes all records of a partition.`,
		OnUsageError: usageError,
		Action:       deleteRecordsAction,
		Flags: append(sourceFlags(),
			&cli.StringFlag{Name: "offset-json-file", Usage: "read the offset of each partition from `FILE`, or from standard input if FILE is -"}),
	}
}

// deletion deletes the records of a partition before an offset.
type deletion struct {
	tp     logstore.TopicPartition
	before int64
}

func deleteRecordsAction(c *cli.Context) error {
	from, err := parseOnlySource(c)
	if err != nil {
		return err
	}
	if c.String("offset-json-file") == "" {
		return usage("delete-records needs --offset-json-file")
	}
	file, err := readInput(c.String("offset-json-file"), c.App.Reader)
	if err != nil {
		return fmt.Errorf("read --offset-json-file: %w", err)
	}
	deletions, err := parseDeletions(file)
	if err != nil {
		return fmt.Errorf("parse %s: %w", c.String("offset-json-file"), err)
	}
	opts := source.Options{Options: logstore.Options{MustExist: true}}
	return withSource(c, from, opts, func(s source.Source) error { return deleteRecords(c, s, deletions) })
}

// errNotDeleted is returned when deleting the records of some partitions failed. The
// reasons are printed with the results.
var errNotDeleted = errors.New("not all records were deleted")

// deleteRecords deletes records and prints the same output as Kafka's tool
// (org.apache.kafka.tools.DeleteRecordsCommand).
func deleteRecords(c *cli.Context, s source.Source, deletions []deletion) error {
	w := c.App.Writer
	fmt.Fprintln(w, "Executing records delete operation")
	var results strings.Builder
	var failed error
	for _, d := range deletions {
		var low int64
		log, err := s.Log(c.Context, d.tp)
		if err == nil {
			low, err = log.DeleteRecords(c.Context, d.before)
		}
		if err != nil {
			fmt.Fprintf(&results, "partition: %s\terror: %v\n", d.tp, err)
			failed = errNotDeleted
			continue
		}
		fmt.Fprintf(&results, "partition: %s\tlow_watermark: %d\n", d.tp, low)
	}
	fmt.Fprint(w, "Records delete operation completed:\n", results.String())
	return failed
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
	seen := map[logstore.TopicPartition]bool{}
	for i, p := range parsed.Partitions {
		if p.Topic == nil || p.Partition == nil || p.Offset == nil {
			return nil, fmt.Errorf("partitions[%d] needs topic, partition and offset", i)
		}
		if err := logstore.ValidateTopic(*p.Topic); err != nil {
			return nil, err
		}
		tp := logstore.TopicPartition{Topic: *p.Topic, Partition: *p.Partition}
		if seen[tp] {
			return nil, fmt.Errorf("%s is listed twice", tp)
		}
		seen[tp] = true
		all = append(all, deletion{tp, *p.Offset})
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
