package group

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"klogfs/internal/test/fixture"
	"klogfs/logstore/config"
)

func TestEmptyGroupsExpire(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		c := New(slog.New(slog.DiscardHandler), nil, config.Server{config.OffsetsRetentionCheck: "60000"}, nil)
		const groups, length = 1000, 30_000
		name := func(i int) string { return fmt.Sprintf("%0*d", length, i) }
		for i := range groups {
			c.Keep(name(i))
		}
		time.Sleep(time.Minute - time.Second)
		_, hasNewest := c.Kept(name(groups - 1))
		if n := len(c.List()); !hasNewest || n < 2 || n*length > mostEmptyBytes {
			t.Errorf("%d groups are kept, with the newest: %t", n, hasNewest)
		}
		time.Sleep(time.Second)
		if n := len(c.List()); n > 0 || c.empty.bytes != 0 {
			t.Errorf("%d groups with %d bytes are left", n, c.empty.bytes)
		}
	})
}
