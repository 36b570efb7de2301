package verdict

import "testing"

func TestAgeIsRounded(t *testing.T) {
	v := Verdict{AgeSeconds: new(4.1)}
	if got := v.age().String(); got != "4.1s" {
		t.Errorf("got %s", got)
	}
}
