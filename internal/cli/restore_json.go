package cli

import (
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/internal/backup/restore"
	"klogfs/internal/backup/restore/checklist"
	"klogfs/internal/backup/restore/replay"
)

// restoredTopic is the line of restore --json for a topic.
type restoredTopic struct {
	Type   string `json:"type"`
	DryRun bool   `json:"dryRun"`
	Topic  string `json:"topic"`
	// From is the name in the backup.
	From       string `json:"from"`
	Action     string `json:"action"`
	Partitions int    `json:"partitions"`
	// Replicas is nil for the cluster's default.
	Replicas *int  `json:"replicas"`
	Bytes    int64 `json:"bytes"`
	*sentTopic
}

// sentTopic has what only a restore into a running cluster knows. In the settings, nil stands for the default.
type sentTopic struct {
	Records         int64              `json:"records"`
	RestoredRecords int64              `json:"restoredRecords"`
	FirstConfig     map[string]string  `json:"firstConfig,omitempty"`
	FinalConfig     map[string]*string `json:"finalConfig,omitempty"`
	RetentionConfig map[string]*string `json:"retentionConfig,omitempty"`
}

// restoredGroup is the line for a group.
type restoredGroup struct {
	Type   string `json:"type"`
	DryRun bool   `json:"dryRun"`
	Group  string `json:"group"`
	Action string `json:"action"`
	Reason string `json:"reason,omitempty"`
}

// restoreSummary is the last line.
type restoreSummary struct {
	Type            string    `json:"type"`
	DryRun          bool      `json:"dryRun"`
	ClusterID       string    `json:"clusterId,omitempty"`
	Until           time.Time `json:"until,omitzero"`
	AtUntil         []string  `json:"partitionsAtUntil,omitempty"`
	Damage          int       `json:"damagedPlaces"`
	EarlierState    time.Time `json:"earlierState,omitzero"`
	OffsetsFile     string    `json:"offsetsFile,omitempty"`
	GroupsScript    string    `json:"groupsScript,omitempty"`
	RetentionScript string    `json:"retentionScript,omitempty"`
	// Checklist is for a running cluster. Exact is for --final, and says whether it has succeeded without a warning.
	Checklist checklist.List `json:"checklist,omitempty"`
	Exact     *bool          `json:"exact,omitempty"`
}

func newRestoreSummary(r *restore.Report, until *int64, dryRun bool) restoreSummary {
	s := restoreSummary{Type: "summary", DryRun: dryRun, AtUntil: slices.Sorted(slices.Values(r.AtUntil)), Damage: r.Damage}
	s.EarlierState = r.EarlierState
	if until != nil && time.UnixMilli(*until).UTC().Year() <= 9999 { // JSON has no later time
		s.Until = time.UnixMilli(*until).UTC()
	}
	return s
}

// printReplayedJSON prints the plan or the result of a restore into a running cluster.
func printReplayedJSON(c *cli.Context, r *restore.RunningReport, journal *replay.Journal, list checklist.List, isExact bool) error {
	dryRun := c.Bool("dry-run")
	var lines []any
	for _, t := range r.Topics {
		line := restoredTopic{
			Type: "topic", DryRun: dryRun, Topic: t.Name, From: t.OldName, Action: topicAction(&t), Partitions: t.Partitions, Bytes: t.Bytes,
			sentTopic: &sentTopic{
				Records: t.Records, RestoredRecords: t.Restored, FirstConfig: t.First, FinalConfig: t.Final, RetentionConfig: t.Retention,
			},
		}
		if t.Replicas >= 0 {
			line.Replicas = new(int(t.Replicas))
		}
		lines = append(lines, line)
	}
	for _, name := range r.Groups {
		lines = append(lines, restoredGroup{Type: "group", DryRun: dryRun, Group: name, Action: "commit"})
	}
	for _, name := range slices.Sorted(maps.Keys(r.Left)) {
		lines = append(lines, restoredGroup{Type: "group", DryRun: dryRun, Group: name, Action: "leave", Reason: r.Left[name].Error()})
	}
	summary := newRestoreSummary(&r.Backup, journal.Until, dryRun)
	summary.ClusterID = journal.ClusterID
	summary.OffsetsFile = r.OffsetsFile
	summary.GroupsScript = r.GroupsFile
	summary.RetentionScript = r.RetentionFile
	summary.Checklist = list
	if c.Bool("final") {
		summary.Exact = &isExact
	}
	return printJSONLines(c, append(lines, summary))
}

// printRestoredJSON prints the plan or the result of a restore into log directories.
func printRestoredJSON(c *cli.Context, opts *restore.Options, r *restore.Report) error {
	topicAction, groupAction := directoryActions(opts)
	var lines []any
	for _, t := range r.Copies {
		lines = append(lines, restoredTopic{
			Type: "topic", DryRun: opts.DryRun, Topic: t.Name, From: t.OldName, Action: topicAction,
			Partitions: t.Partitions, Replicas: &t.Replicas, Bytes: t.Bytes,
		})
	}
	for _, name := range r.GroupNames {
		lines = append(lines, restoredGroup{Type: "group", DryRun: opts.DryRun, Group: name, Action: groupAction})
	}
	summary := newRestoreSummary(r, opts.Until, opts.DryRun)
	summary.ClusterID = r.ClusterID
	if !opts.DryRun {
		summary.RetentionScript = filepath.Join(opts.Brokers[0].Dir, r.RetentionFile)
	}
	if !opts.DryRun && opts.Existing {
		summary.GroupsScript = filepath.Join(opts.Brokers[0].Dir, r.GroupsFile)
	}
	return printJSONLines(c, append(lines, summary))
}

// directoryActions returns what a restore into log directories does with each topic and each group.
func directoryActions(opts *restore.Options) (topic, group string) {
	if opts.Existing {
		return "fill", "script"
	}
	return "create", "commit"
}

func printJSONLines(c *cli.Context, lines []any) error {
	for _, line := range lines {
		if err := printJSON(c, line); err != nil {
			return err
		}
	}
	return nil
}
