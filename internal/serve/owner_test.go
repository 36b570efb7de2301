//go:build linux

package serve

import (
	"context"
	"net"
	"sync"
	"testing"

	"klogfs/internal/base/system"
)

// TestClientThatClosedBeforeAccept checks that OwnerOnly stores nothing of a client whose user it can't know, and logs why.
// A client that has only tried the port isn't logged.
func TestClientThatClosedBeforeAccept(t *testing.T) {
	s := startStore(t, Options{OwnerOnly: true})
	s.createTopic("t", 1)
	l, err := system.ListenTCP(&net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	context.AfterFunc(t.Context(), func() { _ = l.Close() })
	waiting := &testServer{tb: t, Server: &Server{Options: Options{Listeners: Direct(l)}}}
	waiting.dial().Close()
	hasty := waiting.dial()
	hasty.send(encodeRequest(produceRequest("t", 0, sent(t, nil, false, "hasty"))))
	hasty.Close()

	var accepting sync.WaitGroup
	accepting.Go(func() { s.accept(t.Context(), Direct(l)[0]) })
	t.Cleanup(accepting.Wait)
	stored := waiting.dial().produce(produceRequest("t", 1, sent(t, nil, false, "patient")))
	if stored.ErrorCode != 0 || stored.BaseOffset != 0 {
		t.Errorf("the owner's next record has the offset %d and the error %d", stored.BaseOffset, stored.ErrorCode)
	}
	if s.log.Count("client refused") != 1 || s.log.Count(system.ErrPeerClosed.Error()) != 1 {
		t.Errorf("the log must have one refusal with its reason:\n%s", &s.log)
	}
}
