package cli

import (
	"encoding/json"
	"fmt"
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
	if dirs, ok := all.(*local.Store); ok && dirs.IsMirror() {
		offerSetAside(c, dirs)
	}
	store := selected.New(all, *selection)
	schemas.ShowOnly(&registry.Shown{Has: store.MayHave, LookUp: store.LookUpSchemas})
	return store
}

// checkPatterns only warns of most patterns without a match, because topics may be created later. But a mistyped name in --exclude
// would show the topic that it should hide.
func checkPatterns(c *cli.Context, all source.Store, selection *selected.Selection) error {
	names, err := all.TopicNames(c.Context)
	if err != nil {
		warn(c, "list the topics: %v", err)
		return nil
	}
	isUnused := func(pattern string) bool {
		return !slices.ContainsFunc(names, status.Selection{Include: []string{pattern}}.Has)
	}
	for _, pattern := range selection.Patterns.Include {
		if isUnused(pattern) {
			warn(c, "--topic %s matches no topic yet", usertext.ShellWord(pattern))
		}
	}
	if selection.Names() != nil { // a cluster isn't asked for other topics
		return nil
	}
	for _, pattern := range selection.Patterns.Exclude {
		if !isUnused(pattern) {
			continue
		}
		word := usertext.ShellWord(pattern)
		if !source.IsPattern(pattern) {
			return fmt.Errorf("--exclude %s names no topic: correct the name, or to hide a later topic, give a wildcard such as %s",
				word, usertext.ShellWord(pattern+"*"))
		}
		warn(c, "--exclude %s matches no topic yet", word)
	}
	return nil
}

// offerSetAside gives the mount of a mirror tree.SetAsideFile, for commands that can't look at the log directory.
func offerSetAside(c *cli.Context, store *local.Store) {
	isHidden := func(e aside.Entry) bool { return !store.Shows(e.Topic) }
	store.Can.SetAside = func() ([]byte, error) { return json.Marshal(slices.DeleteFunc(listSetAside(c, store), isHidden)) }
}
