package restore

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"klogfs/internal/backup/restore/schemas"
	"klogfs/internal/base/usertext"
	"klogfs/internal/schema/registry"
)

// adviseOfDifferent names the ways out for IDs that have another meaning. all is sorted by topic.
func (c *schemaCheck) adviseOfDifferent(all findings) []string {
	const mostCommands = 10
	lines := []string{
		"either import the backup's schemas with their IDs into an empty registry or context, which needs its IMPORT mode or Apicurio's import,",
		"or register them, and copy these topics with cat | produce, which encodes the records again, but leaves out groups and most settings:",
	}
	different := slices.CompactFunc(all.with(schemas.Different), func(a, b schemas.Finding) bool { return a.Name == b.Name })
	for _, f := range different[:min(len(different), mostCommands)] {
		lines = append(lines, "  "+c.createCommand(f.Name), "  "+c.copyCommand(all, f.Name))
	}
	if len(different) > mostCommands {
		lines = append(lines, fmt.Sprintf("and likewise %d more", len(different)-mostCommands))
	}
	return lines
}

// createCommand returns a shell command that creates a topic, with the settings that say which records it keeps.
func (c *schemaCheck) createCommand(name string) string {
	t := c.r.topics[name]
	command := fmt.Sprintf("klogfs topic create %s --topic %s --partitions %d --if-not-exists", c.r.Schemas.Cluster, name, t.partitions)
	for _, key := range []string{"cleanup.policy", "retention.ms", "retention.bytes", "max.message.bytes"} {
		if value := t.config[key]; value != "" {
			command += " --config " + usertext.ShellWord(key+"="+value)
		}
	}
	return command
}

// copyCommand returns a shell command that copies a topic, and encodes it with the latest schemas of its subjects.
func (c *schemaCheck) copyCommand(all findings, name string) string {
	t := c.r.topics[name]
	var flags []string
	hasNewKeys := false
	for _, f := range all {
		switch {
		case f.Name != name || !f.InBackup:
		case f.Keys:
			flags = append(flags, "--key-schema "+t.oldName+"-key")
			hasNewKeys = true
		default:
			flags = append(flags, "--value-schema "+t.oldName+"-value")
		}
	}
	if !hasNewKeys { // a key with another ID in it has another hash
		flags = append(flags, "--keep-partition")
	}
	slices.Sort(flags)
	return fmt.Sprintf("klogfs cat --format jsonl %s %s | ", c.catArguments(), t.oldName) +
		fmt.Sprintf("klogfs produce --format jsonl %s %s %s", strings.Join(slices.Compact(flags), " "), c.r.Schemas.Target, name)
}

// catArguments returns the arguments with which klogfs cat reads what the restore has selected.
func (c *schemaCheck) catArguments() string {
	from := shellDirs(c.r.store.LogDirs()...) + c.r.Medium.Flags
	if c.r.schemasTopic != registry.DefaultTopic {
		from = "--schemas-topic " + c.r.schemasTopic + " " + from
	}
	if since := c.journal.Since; since != nil {
		from = "--since " + time.UnixMilli(*since).Format(time.RFC3339Nano) + " " + from
	}
	if until := c.journal.Until; until != nil { // cat leaves that millisecond out
		from = "--until " + time.UnixMilli(*until+1).Format(time.RFC3339Nano) + " " + from
	}
	return from
}
