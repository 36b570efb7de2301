package s3_test

import (
	"log/slog"
	"net/http"
	"testing"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/s3test"
)

// Only enabled rules that make current objects of the backup unreadable get a warning.
func TestLifecycleWarnings(t *testing.T) {
	t.Setenv(timelimit.Variable, "1m")
	server := s3test.Start(t)
	warns := func(answer s3test.Fault) bool {
		server.SetHook(func(s3test.Request) s3test.Fault { return answer })
		store := server.Store(t, "prod")
		log := new(fixture.Buffer)
		store.SetLog(slog.New(slog.NewTextHandler(log, nil)))
		store.WatchLifecycle(t.Context())()
		return log.String() != ""
	}
	const on, days = "<Status>Enabled</Status>", "<Expiration><Days>9</Days></Expiration>"
	const tag = "<Tag><Key>k</Key><Value>v</Value></Tag>"
	filtered := func(filter string) string { return on + days + "<Filter>" + filter + "</Filter>" }
	moved := func(class string) string {
		return on + "<Transition><StorageClass>" + class + "</StorageClass></Transition>"
	}
	for want, rules := range map[bool][]string{
		true: {
			on + days, on + days + "<Prefix>pr</Prefix>", moved("GLACIER"), moved("DEEP_ARCHIVE"),
			on + "<Expiration><Date>2030-01-01T00:00:00Z</Date></Expiration>",
			filtered(""), filtered("<Prefix>prod/data/00</Prefix>"), filtered("<Prefix>prod/states/</Prefix>"),
			filtered("<And><Prefix>prod/</Prefix><ObjectSizeGreaterThan>9</ObjectSizeGreaterThan></And>"),
		},
		false: {
			"<Status>Disabled</Status>" + days, on + days + "<Prefix>prod2/</Prefix>", moved("GLACIER_IR"),
			filtered(tag), filtered("<And>" + tag + "</And>"), filtered("<Prefix>prod/logs/</Prefix>"), filtered("<And><Prefix>x</Prefix></And>"),
			on + "<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration>" +
				"<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>",
		},
	} {
		for _, rule := range rules {
			if warns(s3test.Fault{Body: "<LifecycleConfiguration><Rule>" + rule + "</Rule></LifecycleConfiguration>"}) != want {
				t.Errorf("%s: want %v", rule, want)
			}
		}
	}
	for _, status := range []int{http.StatusForbidden, http.StatusNotFound, http.StatusNotImplemented} {
		if warns(s3test.Fault{Status: status}) {
			t.Errorf("status %d gets a warning", status)
		}
	}
}
