package retryafter

import (
	"net/http"
	"testing"
	"time"
)

// Retry-After is a number of seconds, or a date on the server's clock. The wait is bounded, and nonsense asks for none.
func TestParse(t *testing.T) {
	const now = "Mon, 05 Jan 2015 10:00:00 GMT"
	for text, want := range map[string]time.Duration{
		"":                              0,
		"7":                             7 * time.Second,
		"-7":                            0,
		"soon":                          0,
		"86400":                         Max,
		"99999999999999999999999":       Max,
		"Mon, 05 Jan 2015 10:00:04 GMT": 4 * time.Second,
		"Mon, 05 Jan 2015 09:00:00 GMT": 0,
		"Fri, 31 Dec 9999 23:59:59 GMT": Max,
	} {
		got := Parse(http.Header{"Retry-After": {text}, "Date": {now}})
		if got != want {
			t.Errorf("%q: got %v, want %v", text, got, want)
		}
	}
}
