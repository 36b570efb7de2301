package serve

import (
	"context"
	"net"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestListeners checks that each response with an address has the one that the client's listener advertises.
func TestListeners(t *testing.T) {
	s := startStore(t, Options{})
	s.dial().checkWorks()
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	want := Advertised{"kafka.example", 19092}
	var accepting sync.WaitGroup
	accepting.Go(func() { s.accept(t.Context(), Listener{l, want}) })
	context.AfterFunc(t.Context(), func() { _ = l.Close() })
	t.Cleanup(accepting.Wait)
	other := &testServer{tb: t, Server: &Server{Options: Options{Listeners: Direct(l)}}}
	w := other.dial()

	broker := ask[*kmsg.MetadataResponse](w, &kmsg.MetadataRequest{Version: 12}).Brokers[0]
	node := ask[*kmsg.DescribeClusterResponse](w, &kmsg.DescribeClusterRequest{}).Brokers[0]
	found := ask[*kmsg.FindCoordinatorResponse](w, &kmsg.FindCoordinatorRequest{Version: 4, CoordinatorKeys: []string{"g"}}).Coordinators[0]
	for request, got := range map[string]Advertised{
		"Metadata": {broker.Host, broker.Port}, "DescribeCluster": {node.Host, node.Port}, "FindCoordinator": {found.Host, found.Port},
	} {
		if got != want {
			t.Errorf("%s: got %v, want %v", request, got, want)
		}
	}
	configs := ask[*kmsg.DescribeConfigsResponse](w, &kmsg.DescribeConfigsRequest{Version: 4, Resources: []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "1", ConfigNames: []string{"advertised.listeners"}},
	}})
	if got := text(configs.Resources[0].Configs[0].Value); got != "PLAINTEXT://"+want.Address() {
		t.Errorf("advertised.listeners is %s", got)
	}
}
