//go:build gc && !go1.27

package lateinit_test

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	_ "klogfs/internal/base/lateinit"
)

// The function that is dropped from the initialization of Prometheus's library is the one that fills its default registry.
// A new release of the library may have others.
func TestDefaultRegistryStaysEmpty(t *testing.T) {
	families, err := prometheus.DefaultGatherer.Gather()
	if err != nil || len(families) > 0 {
		t.Errorf("got %d families of metrics and %v, want none", len(families), err)
	}
}
