package fs

import (
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"klogfs/internal/source/remote"
)

type idleCluster struct{}

func (idleCluster) Status() remote.Status { return remote.Status{} }

// TestClusterMetricsAreDocumented compares docs/cluster.md with the metrics of a cluster's mount.
func TestClusterMetricsAreDocumented(t *testing.T) {
	registry := prometheus.NewRegistry()
	registry.MustRegister(clusterCollector{idleCluster{}})
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	var exported []string
	for _, family := range families {
		exported = append(exported, family.GetName())
	}
	page, err := os.ReadFile("../docs/cluster.md")
	if err != nil {
		t.Fatal(err)
	}
	documented := regexp.MustCompile(`klogfs_\w+`).FindAllString(string(page), -1)
	if slices.Sort(documented); !slices.Equal(documented, exported) {
		t.Errorf("the page has %q, and the mount %q", documented, exported)
	}
}

// TestWhenTerminated checks that only a signal that asks a process to end cancels its request to a cluster.
func TestWhenTerminated(t *testing.T) {
	interrupted := make(chan struct{})
	close(interrupted)
	running, stop := whenTerminated(interrupted, uint32(os.Getpid()))
	defer stop()
	for range 3 { // meanwhile the signals of this process are looked at, too
		ended, stop := whenTerminated(interrupted, uint32(terminated(t)))
		<-ended
		stop()
	}
	select {
	case <-running:
		t.Error("the request of a process without a signal was canceled")
	default:
	}
}
