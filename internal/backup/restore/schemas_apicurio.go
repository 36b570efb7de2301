package restore

import (
	"context"
	"slices"

	"klogfs/internal/backup/restore/replay"
	"klogfs/internal/backup/restore/schemas"
)

// apicurioJournal is the topic from which Apicurio Registry rebuilds its schemas at each start.
const apicurioJournal = "kafkasql-journal"

// peekAtJournal sets apicurio.
func (c *schemaCheck) peekAtJournal(ctx context.Context) error {
	t := c.r.byOldName[apicurioJournal]
	if t == nil {
		return nil
	}
	if c.continues(t) {
		if !c.journal.Topics[t.name].Append {
			c.apicurio = t
		}
		return nil
	}
	found, err := replay.Peek(ctx, c.cluster, c.r.Warn, t.name, nil)
	if !found.HasRecords {
		c.apicurio = t
	}
	return err
}

// bringsApicurio reports whether Apicurio will have the backup's schemas, and no others.
func (c *schemaCheck) bringsApicurio() bool {
	return c.apicurio != nil && c.apicurio.name == apicurioJournal && c.r.Schemas.Registry == nil
}

// warnOfApicurio names the topics with Apicurio's own IDs, unless their schemas come with them.
func (c *schemaCheck) warnOfApicurio() {
	if c.bringsApicurio() {
		return
	}
	var topics []string
	for t, uses := range c.uses {
		if slices.ContainsFunc(uses, (*schemas.Uses).HasApicurioIDs) {
			topics = append(topics, t.name)
		}
	}
	c.journal.Remember(replay.UnknownSchemas, topics...)
	warnOf(c.r.Warn, topics, "records of %s seem to have Apicurio's schema IDs, which weren't compared: if the cluster has another registry, "+
		"import the old one's export with its IDs, or restore "+apicurioJournal+" into an empty topic")
}
