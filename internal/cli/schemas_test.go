package cli

import (
	"flag"
	"os/user"
	"path/filepath"
	"testing"

	"github.com/urfave/cli/v2"
)

// TestSchemaCacheDir checks where schemas are kept, also without HOME, as in a service of systemd.
func TestSchemaCacheDir(t *testing.T) {
	account := "" // a user without an account has no cache
	if u, err := user.Current(); err == nil && u.HomeDir != "" {
		account = filepath.Join(u.HomeDir, ".cache/klogfs/schemas")
	}
	for _, c := range []struct{ flag, xdg, home, want string }{
		{"/flag", "/xdg", "/home", "/flag/schemas"},
		{"", "/xdg", "/home", "/xdg/klogfs/schemas"},
		{"", "", "/home", "/home/.cache/klogfs/schemas"},
		{"", "", "", account},
	} {
		t.Setenv("XDG_CACHE_HOME", c.xdg)
		t.Setenv("HOME", c.home)
		var flags flag.FlagSet
		flags.String("cache-dir", c.flag, "")
		if got := schemaCacheDir(cli.NewContext(nil, &flags, nil)); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
