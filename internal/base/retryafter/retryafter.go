// Package retryafter reads whether and when an HTTP server wants to be asked again.
package retryafter

import (
	"errors"
	"net/http"
	"strconv"
	"time"
)

// Max is the longest wait. A server with a wrong clock or setting must not stop its clients for days.
const Max = 30 * time.Second

// IsTemporary reports whether a request that got a status may succeed later.
func IsTemporary(status int) bool {
	return status == http.StatusTooManyRequests || status == http.StatusRequestTimeout || status >= http.StatusInternalServerError
}

// Parse returns the wait in the header Retry-After, up to Max. It returns 0 if the header is missing or invalid.
func Parse(h http.Header) time.Duration {
	text := h.Get("Retry-After")
	seconds, err := strconv.ParseUint(text, 10, 32)
	if err == nil || errors.Is(err, strconv.ErrRange) {
		return min(time.Duration(seconds)*time.Second, Max)
	}
	end, err := http.ParseTime(text)
	if err != nil {
		return 0
	}
	now, err := http.ParseTime(h.Get("Date")) // the server's clock may differ from ours
	if err != nil {
		now = time.Now()
	}
	return min(max(end.Sub(now), 0), Max)
}
