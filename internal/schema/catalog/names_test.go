package catalog

import (
	"fmt"
	"strings"
	"testing"

	"klogfs/internal/schema"
)

// associate returns the record that gives the keys or values of the topic t a subject.
func associate(cluster, field, subject string) change {
	fields := fmt.Sprintf(`"tenant":"default","resourceName":"t","resourceNamespace":%q,"resourceType":"topic","associationType":%q,"subject":%q`,
		cluster, field, subject)
	return change{`{"keytype":"ASSOC",` + fields + `,"magic":0}`, `{` + fields + `,"lifecycle":"WEAK"}`}
}

// configure returns the record for the settings of a subject.
func configure(subject, alias string) change {
	return change{fmt.Sprintf(`{"keytype":"CONFIG","subject":%q,"magic":0}`, subject), fmt.Sprintf(`{"alias":%q}`, alias)}
}

// describeKeys returns what the ID 1 means for the keys of t, and what is written for them.
func describeKeys(s Snapshot) string {
	read, err := s.Find(schema.ID{Number: 1}, "t")
	if err == nil {
		read, err = read.For(true)
	}
	latest := s.Latest("t-key", "t")
	if err != nil {
		return fmt.Sprintf("%v | %s%s.", err, latest.Text, latest.Error)
	}
	return fmt.Sprintf("%s %t | %s%s.", read.Text, read.Foreign, latest.Text, latest.Error)
}

// An association comes before TOPIC-key, and either can be an alias. A snapshot keeps the names of its time.
func TestNames(t *testing.T) {
	const unnamed = "default true | ."
	a, b := associate("east", "key", ":.a:s"), associate("west", "key", ":.b:s")
	alias := configure("t-key", ":.a:s")
	for name, tt := range map[string]struct {
		changes []change
		want    string
	}{
		"none":                   {nil, unnamed},
		"association":            {[]change{a, register("t-key", 1, 2, "own")}, "a false | a."},
		"for the values":         {[]change{associate("east", "value", ":.a:s")}, unnamed},
		"deleted":                {[]change{a, a.hardDeleted()}, unnamed},
		"replaced":               {[]change{a, b, a.hardDeleted()}, "b false | b."},
		"two that agree":         {[]change{a, associate("west", "key", ":.a:s")}, "a false | a."},
		"two for reading":        {[]change{a, b}, "--schema-registry-config | the keys of t have several associations"},
		"without versions":       {[]change{associate("east", "key", ":.c:s")}, `not found | an association names the subject ":.c:s"`},
		"alias":                  {[]change{alias, register("t-key", 1, 2, "own")}, "a false | a."},
		"alias of another topic": {[]change{configure("t-key", "other-key")}, "default false | default."},
		"alias is deleted":       {[]change{alias, alias.hardDeleted()}, unnamed},
		"alias is unset":         {[]change{alias, {alias.key, `{"compatibilityLevel":"NONE"}`}}, unnamed},
		"alias of an alias":      {[]change{configure("t-key", "x"), configure("x", "t-key")}, `an alias names the subject "x"`},
		"associated alias":       {[]change{associate("east", "key", ":.b:x"), configure(":.b:x", "s")}, "b false | b."},
		"alias in a context":     {[]change{configure(":.a:t-key", "s")}, `":.a:t-key" is an alias of ":.a:s"`},
		"values in a context":    {[]change{register(":.a:t-value", 1, 1, "a")}, unnamed},
		"keys in two contexts":   {[]change{register(":.a:t-key", 1, 1, "a"), register(":.b:t-key", 1, 1, "b")}, "several contexts have it"},
	} {
		c := New()
		before := mustAdd(t, c, register("other-key", 1, 1, "default"), register(":.a:s", 1, 1, "a"), register(":.b:s", 1, 1, "b"))
		after := mustAdd(t, c, tt.changes...)
		if got := describeKeys(after); !strings.Contains(got, tt.want) {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
		if got := describeKeys(before); !strings.HasPrefix(got, "default true |") {
			t.Errorf("%s: the earlier snapshot has %s", name, got)
		}
		if (before.Sum() == after.Sum()) != (tt.changes == nil) {
			t.Errorf("%s: the sum doesn't show whether something has changed", name)
		}
	}
}

func TestInvalidNames(t *testing.T) {
	for _, ch := range []change{associate("east", "key", "s"), configure("t-key", "s")} {
		if err := New().Add([]byte(ch.key), []byte("{")); err == nil {
			t.Errorf("%s: an invalid value was skipped without an error", ch.key)
		}
	}
}

// The associations of other clusters count after the topic's own subjects.
func TestAssociationsOfTheCluster(t *testing.T) {
	east := associate("east", "key", ":.a:s")
	for name, tt := range map[string]struct {
		changes []change
		want    string
	}{
		"both":            {[]change{east, associate("west", "key", ":.b:s")}, "b false | b."},
		"for all":         {[]change{east, associate(schema.AnyCluster, "key", ":.b:s")}, "b false | b."},
		"own subject":     {[]change{east, register("t-key", 1, 1, "own")}, "own false | own."},
		"restored":        {[]change{east}, "a false | a."},
		"maybe plain":     {[]change{east, register("t-value", 1, 2, "own")}, "a false | only another cluster has an association"},
		"own association": {[]change{associate("west", "key", ":.b:s"), register("t-key", 1, 1, "own")}, "b false | b."},
	} {
		c := New()
		mustAdd(t, c, register(":.a:s", 1, 1, "a"), register(":.b:s", 1, 1, "b"))
		if got := describeKeys(mustAdd(t, c, tt.changes...).For("west")); !strings.HasPrefix(got, tt.want) {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}
