package timelimit

import (
	"testing"
	"time"
)

func TestOf(t *testing.T) {
	for _, tt := range []struct {
		value string
		want  time.Duration
		valid bool
	}{
		{"", time.Second, true},
		{"0", time.Second, true},
		{"10ms", time.Second, true},
		{"1h", time.Hour, true},
		{"60", time.Second, false},
		{"-1h", time.Second, false},
	} {
		t.Setenv(Variable, tt.value)
		_, err := Min()
		if got := Of(time.Second); got != tt.want || (err == nil) != tt.valid {
			t.Errorf("%q: got %v and the error %v, want %v", tt.value, got, err, tt.want)
		}
	}
}
