package promises

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// clusterMount returns a cluster without topics. Its broker answers just enough to be mounted, and needs no Java.
func clusterMount(t *testing.T) source {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	var serving sync.WaitGroup
	serving.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				if !errors.Is(err, net.ErrClosed) {
					t.Error(err)
				}
				return
			}
			serving.Go(func() {
				defer conn.Close()
				var err error
				for err == nil {
					err = answer(conn)
				}
				if !errors.Is(err, io.EOF) && !errors.Is(err, syscall.ECONNRESET) && !errors.Is(err, syscall.EPIPE) {
					t.Errorf("the broker of the empty cluster: %v", err)
				}
			})
		}
	})
	t.Cleanup(func() {
		check(t, listener.Close())
		serving.Wait()
	})
	return source{name: "cluster", arguments: "kafka://" + listener.Addr().String()}
}

// answer answers one request, of which it needs only the header.
func answer(conn net.Conn) error {
	var header struct {
		Size        int32
		Key         kmsg.Key
		Version     int16
		Correlation int32
	}
	if err := binary.Read(conn, binary.BigEndian, &header); err != nil {
		return err
	}
	if _, err := io.CopyN(io.Discard, conn, int64(header.Size)-8); err != nil {
		return err
	}
	body := binary.BigEndian.AppendUint32(nil, uint32(header.Correlation))
	switch header.Key {
	case kmsg.ApiVersions:
		versions := kmsg.ApiVersionsResponse{Version: header.Version}
		for key := range int16(kmsg.MaxKey) {
			if request := kmsg.RequestForKey(key); request != nil {
				versions.ApiKeys = append(versions.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key, MaxVersion: request.MaxVersion()})
			}
		}
		body = versions.AppendTo(body)
	case kmsg.Metadata:
		broker := kmsg.MetadataResponseBroker{NodeID: 1, Host: "127.0.0.1", Port: int32(conn.LocalAddr().(*net.TCPAddr).Port)}
		metadata := kmsg.MetadataResponse{Version: header.Version, ClusterID: new("empty"), ControllerID: 1, Brokers: []kmsg.MetadataResponseBroker{broker}}
		body = metadata.AppendTo(append(body, 0)) // the header has no tagged fields
	default:
		return fmt.Errorf("unexpected request %s", header.Key.Name())
	}
	_, err := conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...))
	return err
}
