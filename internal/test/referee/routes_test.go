package referee

import (
	"cmp"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

// A route leads from the original broker to readers.
type route struct {
	place *place
	// followed is set if the place is read while it is written.
	followed bool
	way      *way

	site *site
	// outlet is set while the route follows its site.
	outlet *outlet
}

func (rt *route) String() string {
	if rt.followed {
		return rt.place.name + "/followed/" + rt.way.name
	}
	return rt.place.name + "/resting/" + rt.way.name
}

// make soak takes all routes. make test-all meets each place and each way, but starts few brokers, and leaves the routes
// of make test to that tier where it can.
var (
	shortRoutes = []string{"store/followed/(serve|mount)", "(mirror|bucket)/resting/serve", "bucket/resting/cat"}
	usualRoutes = []string{
		"disk/followed/(serve|mount|restore-to-disks)", "disk/resting/cat",
		"store/followed/(serve|restore-to-broker)", "store/resting/(serve|mount)",
		"mirror/followed/cat",
		"bucket/followed/(serve|mount)", "bucket/resting/restore-to-broker",
		"killed/followed/serve", "killed/resting/cat",
		"copy/resting/cat",
		"cluster/followed/mount", "cluster/resting/cat",
		"server/resting/cat",
	}
)

func routePattern() string {
	routes := fixture.Size(shortRoutes, fixture.SoakSize(usualRoutes, []string{"."}))
	return cmp.Or(os.Getenv("REFEREE_ROUTE"), strings.Join(routes, "|"))
}

// chooseRoutes returns the routes of this run whose needs are met. It skips a subtest for each of the others.
func chooseRoutes(t *testing.T, hasKafka bool) (chosen []*route) {
	t.Helper()
	pattern, err := regexp.Compile(routePattern())
	check(t, err)
	var all []*route
	for _, place := range places {
		for _, way := range ways {
			if hasKafka || !place.needsKafka && !way.copies {
				all = append(all, &route{place: place, way: way}, &route{place: place, way: way, followed: true})
			}
		}
	}
	all = slices.DeleteFunc(all, func(rt *route) bool { return rt.followed && rt.place.onlyRests })
	all = slices.DeleteFunc(all, func(rt *route) bool { return rt.place.remote && !rt.way.takesRemote })
	matching := filter(all, func(rt *route) bool { return pattern.MatchString(rt.String()) })
	if len(matching) == 0 {
		t.Fatalf("REFEREE_ROUTE matches none of %v", all)
	}
	return filter(matching, func(rt *route) bool {
		needs := slices.Concat(rt.place.needs, rt.way.needs)
		met := len(needs) == 0
		if !met {
			t.Run(rt.String()+"/needs", func(t *testing.T) {
				fixture.Require(t, needs...)
				met = true
			})
		}
		return met
	})
}
