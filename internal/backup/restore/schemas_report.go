package restore

import (
	"errors"
	"fmt"
	"slices"

	"klogfs/internal/backup/restore/replay"
	"klogfs/internal/backup/restore/schemas"
	"klogfs/internal/base/usertext"
	"klogfs/internal/source/status"
)

// refuse returns an error, or only warns if the user wants to go on. Each line of advice is an error of its own, so that
// the command can tell these line breaks from one in a name.
func (c *schemaCheck) refuse(problem string, advice ...string) error {
	if c.r.Schemas.Ignore {
		c.r.Warn(problem)
		return nil
	}
	lines := []error{replay.Refuse("%s (--ignore-schemas goes on all the same):", problem)}
	for _, line := range advice {
		lines = append(lines, errors.New(line))
	}
	return errors.Join(lines...)
}

// findings are some results of a comparison.
type findings []schemas.Finding

func (all findings) where(keep func(*schemas.Finding) bool) (kept findings) {
	for _, f := range all {
		if keep(&f) {
			kept = append(kept, f)
		}
	}
	return kept
}

func (all findings) with(outcome schemas.Outcome) findings {
	return all.where(func(f *schemas.Finding) bool { return f.Outcome == outcome })
}

func (all findings) summary(name func(schemas.Finding) string) string {
	var names []string
	for _, f := range all {
		names = append(names, name(f))
	}
	return usertext.Summary(names)
}

func (all findings) ids() string { return all.summary(schemas.Finding.String) }

func (all findings) topics() string {
	return all.summary(func(f schemas.Finding) string { return f.Name })
}

// report warns of the IDs that couldn't be compared, and refuses those with another meaning.
func (c *schemaCheck) report(all findings) error {
	isUnknown := func(f *schemas.Finding) bool { return !f.InBackup }
	if unknown := all.where(isUnknown); unknown != nil {
		c.r.Warn(fmt.Sprintf("records of %s seem to have schema IDs, which weren't compared with the cluster's, because %s",
			unknown.topics(), c.whyUnknown(unknown)))
	}
	isUnseen := func(f *schemas.Finding) bool { return f.InBackup && f.Err != nil }
	if unseen := all.where(isUnseen); unseen != nil {
		c.warnOfUnseen(unseen)
	}
	if lacking := all.with(schemas.Lacking); lacking != nil {
		c.r.Warn(fmt.Sprintf("consumers can't decode some records, because the cluster's registry lacks the schemas for %s: %s",
			lacking.ids(), c.adviseOfLacking(lacking)))
	}
	different := all.with(schemas.Different)
	for _, f := range slices.Concat(all.where(isUnknown), all.with(schemas.Lacking), all.where(isUnseen), different) {
		c.journal.Remember(replay.UnknownSchemas, f.Name)
	}
	if different == nil {
		return nil
	}
	return c.refuse("consumers would misread records, because the cluster's registry has another schema than the backup for "+different.ids(),
		c.adviseOfDifferent(all)...)
}

func (c *schemaCheck) whyUnknown(unknown findings) string {
	if c.backup.HasSchemas() {
		return fmt.Sprintf("the backup's %s has no usable schema for %s", c.r.schemasTopic, unknown.ids())
	}
	return fmt.Sprintf("the backup has no schemas in a topic %s: check that they mean the same there, "+
		"or name the registry's topic with --schemas-topic", c.r.schemasTopic)
}

func (c *schemaCheck) warnOfUnseen(all findings) {
	unseen := all.with(schemas.Unseen)
	if unseen == nil {
		c.r.Warn(fmt.Sprintf("compared the schemas of %s only with the topic %s: %v", all.topics(), c.target.name, all[0].Err))
		return
	}
	advice := "give the cluster's registry with --schema-registry URL, or its topic with --schemas-topic"
	if c.r.Schemas.Registry != nil {
		advice = "check --schema-registry and --schema-registry-config"
	} else if c.target.Partitions == 0 && c.source == nil {
		advice += "; if it has no registry yet, " + c.adviseOfUnselected()
	}
	c.r.Warn(fmt.Sprintf("can't see the cluster's schemas, so the IDs in %s may mean others there: %v: %s", unseen.topics(), unseen[0].Err, advice))
}

func (c *schemaCheck) adviseOfLacking(lacking findings) string {
	const other = "import them with their IDs"
	switch {
	case !slices.ContainsFunc(lacking, func(f schemas.Finding) bool { return f.InBackup }):
	case c.source == nil && (c.target.Partitions > 0 || c.r.Schemas.Registry == nil):
		return c.adviseOfUnselected() + ", or " + other
	case c.fillsTarget() && c.journal.Until != nil:
		return fmt.Sprintf("restore %s with a command of its own, without --since and --until, or %s", c.source.oldName, other)
	case c.fillsTarget() && c.journal.Since != nil && !c.whole[c.source]:
		return fmt.Sprintf("restore %s with a command of its own, without --since, or %s", c.source.oldName, other)
	}
	return other
}

// adviseOfUnselected says how to restore the backup's schemas, too.
func (c *schemaCheck) adviseOfUnselected() string {
	flags := "--topic " + c.r.schemasTopic
	if c.target.IsUsed() {
		flags += " --append"
	}
	switch {
	case c.mirror != "":
		return fmt.Sprintf("restore them from %s with %s", shellDirs(c.mirror)+c.r.Medium.Flags, flags)
	case !(status.Selection{Exclude: c.r.Topics.Exclude}).Has(c.r.schemasTopic):
		return "restore them with " + flags
	}
	return "add " + flags
}
