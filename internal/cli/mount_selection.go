package cli

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"klogfs/internal/backup/aside"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/schema/registry"
	"klogfs/internal/source"
	"klogfs/internal/source/local"
	"klogfs/internal/source/selected"
	"klogfs/internal/source/status"
	"klogfs/logstore/layout"
)

// parseMountSelection returns the topics of --topic and --exclude, or nil without these flags.
func parseMountSelection(c *cli.Context) (*selected.Selection, error) {
	if !c.IsSet("topic") && !c.IsSet("exclude") {
		return nil, nil
	}
	patterns, err := topicSelection(c)
	switch {
	case err != nil:
		return nil, err
	case c.IsSet("exclude") && len(patterns.Exclude) == 0: // an unset variable must not show everything
		return nil, usage("--exclude is empty")
	case c.IsSet("listen"):
		return nil, usage("--listen would give Kafka's clients all topics: don't use it with --topic or --exclude")
	}
	for _, pattern := range slices.Concat(patterns.Include, patterns.Exclude) {
		if err := layout.ValidateTopic(pattern); err != nil && !source.IsPattern(pattern) {
			return nil, usage("%v: give --topic and --exclude names or patterns, separated by commas", err)
		}
	}
	selection := &selected.Selection{Patterns: patterns, SchemasTopic: c.String("schemas-topic")}
	for _, topic := range []string{naming.GroupsTopic, naming.TransactionsTopic} {
		if selection.Has(topic) && !c.Bool("read-only") {
			return nil, usage("--topic selects %s, through which writers could change the other topics: add --read-only", topic)
		}
	}
	return selection, nil
}

// neededTopics returns logstore.Options.Topics for a mount with a selection, which also reads commits and schemas.
func neededTopics(selection *selected.Selection) func(string) bool {
	return func(topic string) bool {
		return selection.Has(topic) || topic == selection.SchemasTopic || strings.HasPrefix(topic, "__")
	}
}

// selectTopics returns the selected topics of a store, and limits the schemas to theirs.
func selectTopics(c *cli.Context, all source.Store, selection *selected.Selection, schemas *registry.Registry) source.Store {
	warnOfUnusedPatterns(c, all, selection)
	if dirs, ok := all.(*local.Store); ok && dirs.IsMirror() {
		offerSetAside(c, dirs)
	}
	store := selected.New(all, *selection)
	schemas.ShowOnly(&registry.Shown{Has: store.MayHave, LookUp: store.LookUpSchemas})
	return store
}

// warnOfUnusedPatterns only warns, because topics may be created later.
func warnOfUnusedPatterns(c *cli.Context, all source.Store, selection *selected.Selection) {
	names, err := all.TopicNames(c.Context)
	if err != nil {
		warn(c, "list the topics: %v", err)
		return
	}
	check := func(flag string, patterns []string) {
		for _, pattern := range patterns {
			if !slices.ContainsFunc(names, status.Selection{Include: []string{pattern}}.Has) {
				warn(c, "--%s %s matches no topic yet", flag, usertext.ShellWord(pattern))
			}
		}
	}
	check("topic", selection.Patterns.Include)
	if selection.Names() == nil { // else a cluster isn't asked for other topics
		check("exclude", selection.Patterns.Exclude)
	}
}

// offerSetAside gives the mount of a mirror tree.SetAsideFile, for commands that can't look at the log directory.
func offerSetAside(c *cli.Context, store *local.Store) {
	isHidden := func(e aside.Entry) bool { return !store.Shows(e.Topic) }
	store.Can.SetAside = func() ([]byte, error) { return json.Marshal(slices.DeleteFunc(listSetAside(c, store), isHidden)) }
}
