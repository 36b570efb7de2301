package interop

import (
	"testing"

	"klogfs/internal/test/kafkatest"
	"klogfs/internal/test/oddinput"
)

// checkOddInput confirms with a broker what the tests of package serve expect of klogfs, and copies a topic of the broker
// to klogfs with all its keys.
func checkOddInput(t *testing.T, addr string) {
	if kafkatest.Version != "4.4.0" {
		t.Log("the tables of odd input are only for Kafka 4.4.0")
		return
	}
	broker := oddinput.Server{Addr: addr, IsBroker: true}
	t.Run("odd batches", broker.CheckBatches)
	t.Run("odd names", broker.CheckNames)
	t.Run("odd settings", broker.CheckSettings)
	t.Run("all settings", func(t *testing.T) {
		oddinput.Server{Addr: newEndpoint(t, "--create", t.TempDir()).addr}.CompareSettings(t, broker)
	})
	t.Run("copy of a topic", func(t *testing.T) {
		oddinput.Server{Addr: newEndpoint(t, "--create", t.TempDir()).addr}.CheckCopyOfTopic(t, broker)
	})
}
