// Command rawfetch is a client that costs almost nothing, so that it measures a server. It also is the limit for a server:
// a bare sendfile.
//
//	rawfetch fetch ADDRESS TOPIC TIMES   fetches partition 0 several times, and prints the bytes
//	rawfetch first ADDRESS TOPIC         returns when the server has answered a fetch
//	rawfetch send ADDRESS FILE           sends a file to each connection
//	rawfetch receive ADDRESS TIMES       gets that file several times, and prints the bytes
package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/batch"
)

func main() {
	var err error
	switch args := os.Args[1:]; {
	case len(args) == 4 && args[0] == "fetch":
		err = repeat(args[3], func() (int64, error) { return fetch(args[1], args[2], true) })
	case len(args) == 3 && args[0] == "first":
		err = first(args[1], args[2])
	case len(args) == 3 && args[0] == "send":
		err = send(args[1], args[2])
	case len(args) == 3 && args[0] == "receive":
		err = repeat(args[2], func() (int64, error) { return receive(args[1]) })
	default:
		err = errors.New("usage: rawfetch fetch|first|send|receive ADDRESS …")
	}
	if err != nil {
		log.Fatal(err)
	}
}

func repeat(times string, read func() (int64, error)) error {
	n, err := strconv.Atoi(times)
	var all, bytes int64
	for ; n > 0 && err == nil; n-- {
		bytes, err = read()
		all += bytes
	}
	fmt.Println(all)
	return err
}

// fetch reads a partition in fetches of 1 MiB, the default of Kafka's consumers. It returns the bytes of whole batches.
func fetch(address, topic string, toEnd bool) (bytes int64, _ error) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return 0, err
	}
	defer conn.Close() //nolint:errcheck // all answers have arrived
	req, want := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	req.Version, want.PartitionMaxBytes = 11, 1<<20
	for {
		req.Topics = []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{want}}}
		got, err := exchange(conn, req)
		if err != nil {
			return 0, err
		}
		for h, b := range batch.All(got.RecordBatches) {
			want.FetchOffset, bytes = h.NextOffset(), bytes+int64(len(b))
		}
		if !toEnd || want.FetchOffset >= got.HighWatermark {
			return bytes, nil
		}
	}
}

var buffer = make([]byte, 1<<20)

func exchange(conn net.Conn, req *kmsg.FetchRequest) (*kmsg.FetchResponseTopicPartition, error) {
	var size uint32
	_, err := conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, req, 1))
	if err = errors.Join(err, binary.Read(conn, binary.BigEndian, &size)); err != nil {
		return nil, err
	}
	buffer = slices.Grow(buffer[:0], int(size))[:size]
	if _, err := io.ReadFull(conn, buffer); err != nil {
		return nil, err
	}
	resp := kmsg.FetchResponse{Version: req.Version}
	if err := errors.Join(resp.ReadFrom(buffer[4:]), kerr.ErrorForCode(resp.ErrorCode)); err != nil {
		return nil, err
	}
	got := &resp.Topics[0].Partitions[0]
	return got, kerr.ErrorForCode(got.ErrorCode)
}

func first(address, topic string) (err error) {
	for begun := time.Now(); time.Since(begun) < 2*time.Minute; time.Sleep(time.Millisecond + time.Since(begun)/200) {
		if _, err = fetch(address, topic, false); err == nil {
			break
		}
	}
	return err
}

func send(address, name string) error {
	l, err := net.Listen("tcp", address)
	for err == nil {
		var conn net.Conn
		if conn, err = l.Accept(); err == nil {
			err = errors.Join(sendFile(conn, name), conn.Close())
		}
	}
	return err
}

func sendFile(conn net.Conn, name string) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	_, err = conn.(*net.TCPConn).ReadFrom(f) // calls sendfile
	return errors.Join(err, f.Close())
}

func receive(address string) (bytes int64, _ error) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return 0, err
	}
	for err == nil {
		var n int
		n, err = conn.Read(buffer)
		bytes += int64(n)
	}
	if errors.Is(err, io.EOF) {
		err = conn.Close()
	}
	return bytes, err
}
