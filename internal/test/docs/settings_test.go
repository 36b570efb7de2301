package docs

import (
	"slices"
	"strings"
	"testing"

	"klogfs/logstore/config"
)

// TestSettings checks that docs/store.md has each setting of a store, with its server property and its default.
func TestSettings(t *testing.T) {
	page := readFiles(t, "docs/store.md")["docs/store.md"]
	for _, key := range config.ServerKeys() {
		if !strings.Contains(page, "`"+key+"`") {
			t.Errorf("docs/store.md lacks %s", key)
		}
	}
	undocumented := config.Effective(nil, nil)
	for line := range strings.Lines(page) {
		cells := strings.Split(line, "|")
		if len(cells) != 6 || !strings.Contains(cells[1]+cells[2], "`") {
			continue
		}
		topic, server, def := strings.Trim(cells[1], "` "), strings.Trim(cells[2], "` "), strings.TrimSpace(cells[3])
		if server == "the same" {
			server = topic
		}
		want := config.Server{}.Get(server)
		if topic != "" {
			want = undocumented[topic].Value
			delete(undocumented, topic)
			if config.Effective(config.Server{server: want}, nil)[topic].Source != config.SourceStore {
				t.Errorf("%s doesn't set %s", server, topic)
			}
		}
		if slices.Contains([]string{"9223372036854775807", "1.7976931348623157E308"}, want) {
			want = "no limit"
		}
		if def != want {
			t.Errorf("the default of %s is %q, not %q", server, want, def)
		}
	}
	for key := range undocumented {
		t.Errorf("docs/store.md lacks a row for %s", key)
	}
}
