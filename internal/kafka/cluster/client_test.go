package cluster

import (
	"strings"
	"testing"
)

func TestParseAddress(t *testing.T) {
	for address, want := range map[string]string{
		"kafka://a":                "a:9092",
		"kafka://a:1/":             "a:1",
		"kafka://a:1, kafka://b,c": "a:1 b:9092 c:9092",
		"kafka://[::1],[::1]:2":    "[::1]:9092 [::1]:2",
		"SASL_SSL://a:1,ssl://b:2": "a:1 b:2",
		"kafka://INTERNAL://a:1":   "a:1",
		"kafka://":                 "",
		"kafka://a,":               "",
		"kafka://a:65536":          "",
		"kafka://a/orders":         "",
		"http://a:1":               "",
	} {
		brokers, err := ParseAddress(address)
		if strings.Join(brokers, " ") != want || (err == nil) != (want != "") {
			t.Errorf("%s: got %q, %v, want %q", address, brokers, err, want)
		}
	}
}
