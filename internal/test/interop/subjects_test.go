package interop

import (
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// TestSubjects checks that klogfs reads what Confluent's serializers write, and writes the same bytes, if both ask the same
// registry. The stand-in has contexts, aliases and associations. Apicurio is a real one that lacks them.
func TestSubjects(t *testing.T) {
	fixture.Require(t, "/dev/fuse")
	compare := func(t *testing.T, url ...string) {
		args := append([]string{klogfsBinary(t), t.TempDir()}, url...)
		if out, err := kafkatest.Python(t, "testdata/schemas/subjects.py", args...).CombinedOutput(); err != nil {
			t.Errorf("subjects.py: %v\n%s", err, out)
		}
	}
	fixture.Long(t)
	t.Run("StandIn", func(t *testing.T) { compare(t) })
	t.Run("Apicurio", func(t *testing.T) {
		fixture.Soak(t) // TestSerializers has Apicurio, too
		compare(t, kafkatest.StartApicurio(t)+"/apis/ccompat/v6")
	})
}
