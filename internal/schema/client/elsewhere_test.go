package client

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"klogfs/internal/schema"
)

// The topic eu.t has no subject of its name. The ID 1 means one schema in the default context, and another one in .eu.
func TestOtherContexts(t *testing.T) {
	type changes = map[string]string
	const versions, asked = "/schemas/ids/1/versions :.eu:", "/schemas/ids/1 eu.t-value"
	of := func(subject string) string { return `[{"subject":":.eu:` + subject + `","version":1}]` }
	for name, tt := range map[string]struct {
		changes changes
		want    string // its start
		warns   bool
	}{
		"copy":                {changes{versions: of("t-value")}, "eu | ", false},
		"topic and record":    {changes{versions: of("eu.t-shop.Order")}, "eu | eu.", false},
		"another topic":       {nil, "default | default (foreign)", false},
		"alias":               {changes{versions: of("t-value"), "/config/eu.t-value": `{"alias":"other-value"}`}, "default | ", false},
		"only there":          {changes{"/schemas/ids/1": "missing"}, "eu | eu (foreign)", false},
		"in two others":       {changes{"/schemas/ids/1": "missing", "/schemas/ids/1 :.us:": `{"schema":"us"}`}, "unavailable: false, not found", false},
		"a context fails":     {changes{"/schemas/ids/1 :.us:": "503"}, "unavailable: true", false},
		"contexts are denied": {changes{"/contexts": "403"}, "default | ", false},

		"denied, with a rival":     {changes{asked: "403"}, "unavailable: true", false},
		"denied, with one context": {changes{asked: "403", "/contexts": `["."]`}, "default | ", false},
		"denied, without a rival":  {changes{asked: "403", "/schemas/ids/1 :.eu:": "missing"}, "default | ", false},
		"denied, as is a context":  {changes{asked: "403", "/schemas/ids/1 :.eu:": "403"}, "default | ", true},
		"denied, as is the list":   {changes{asked: "403", "/contexts": "403"}, "default | ", true},
	} {
		registry := inContexts(changes{"/contexts": `[".",".eu",".us"]`, "/schemas/ids/1 :.eu:": `{"schema":"eu"}`, versions: of("x-value")})
		for path, answer := range tt.changes {
			registry.answers[path] = answer
			if answer == "missing" {
				delete(registry.answers, path)
			}
		}
		var log bytes.Buffer
		c := mustNew(t, Config{URLs: serve(t, registry).URL, Log: slog.New(slog.NewTextHandler(&log, nil))})
		got := meanings(t, c, "eu.t") + "."
		if !strings.HasPrefix(got, tt.want) || strings.Contains(log.String(), "denies") != tt.warns {
			t.Errorf("%s: got %s, want %s; the log has %q", name, got, tt.want, &log)
		}
	}
}

// The source's cluster selects an association, also among the copies on disk.
func TestAssociationOfTheSource(t *testing.T) {
	server := serve(t, inContexts(map[string]string{associationsOfT: `[
		{"associationType":"value","resourceNamespace":"east","subject":":.a:s"},
		{"associationType":"value","resourceNamespace":"west","subject":":.b:s"}]`}))
	cache := t.TempDir()
	checkAll := func() {
		for cluster, want := range map[string]string{"east": "a | ", "west": "b | ", "north": "eu+eu-part | "} {
			c := mustNew(t, Config{URLs: server.URL, CacheDir: cache, ClusterID: func() string { return cluster }})
			if got := meanings(t, c, "t"); !strings.HasPrefix(got, want) {
				t.Errorf("%s: got %s, want %s", cluster, got, want)
			}
		}
	}
	checkAll()
	server.Close()
	checkAll()
}

// A registry that fails for associations gets advice, one that denies them a warning, and the setting ends both.
func TestWithoutAssociations(t *testing.T) {
	for _, status := range []string{"403", "500"} {
		for setting, isAdvised := range map[string]bool{"": true, strategyKey + "=TOPIC": false} {
			var log bytes.Buffer
			url := serve(t, inContexts(map[string]string{associationsOfT: status})).URL
			c := mustNew(t, Config{URLs: url, File: openFile(t, setting), Log: slog.New(slog.NewTextHandler(&log, nil))})
			if _, err := c.Latest(t.Context(), "t-key", "t"); err != nil {
				log.WriteString(err.Error())
			}
			if strings.Contains(log.String(), strategyKey) != isAdvised || !isAdvised && log.Len() > 0 {
				t.Errorf("status %s with %q: got %q", status, setting, &log)
			}
		}
	}
}

// A copy for the bare number serves with a warning, until the registry contradicts it.
func TestOldCopy(t *testing.T) {
	var log bytes.Buffer
	c := mustNew(t, Config{URLs: serve(t, inContexts(nil)).URL, CacheDir: t.TempDir(), Log: slog.New(slog.NewTextHandler(&log, nil))})
	byID := &schema.Schema{Text: "default"}
	c.cache.put(one, byID)
	c.cache.put(choiceID{one, "t-key", byID.Sum()}, &schema.Schema{Text: "key"})
	meanings(t, c, "other")
	if got := c.OldCopy(one, "t"); got == nil || got.Text != "default" || got.ForKeys().Text != "key" || !strings.Contains(log.String(), "older klogfs") {
		t.Errorf("got %+v; the log has %q", got, &log)
	}
	meanings(t, c, "t")
	if got := c.OldCopy(one, "t"); got != nil {
		t.Errorf("got %+v", got)
	}
}
