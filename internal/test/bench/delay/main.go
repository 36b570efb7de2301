// Command delay passes connections on like a long network: a round trip takes the given time, and so does connecting.
//
//	delay LISTEN TARGET 20ms
//
// Such a proxy has no TCP window. So the command can also delay the IP packets between two new TUN devices:
//
//	delay tun:NAME tun:NAME 20ms
package main

import (
	"log"
	"net"
	"os"
	"strings"
	"sync"
	"time"
)

func main() {
	if len(os.Args) != 4 {
		log.Fatal("usage: delay LISTEN TARGET ROUND_TRIP | tun:NAME tun:NAME ROUND_TRIP")
	}
	roundTrip, err := time.ParseDuration(os.Args[3])
	if err != nil {
		log.Fatal(err)
	}
	if strings.HasPrefix(os.Args[1], "tun:") {
		log.Fatal(joinDevices(strings.TrimPrefix(os.Args[1], "tun:"), strings.TrimPrefix(os.Args[2], "tun:"), roundTrip))
	}
	listener, err := net.Listen("tcp", os.Args[1])
	for err == nil {
		var client net.Conn
		if client, err = listener.Accept(); err == nil {
			go connect(client, os.Args[2], roundTrip)
		}
	}
	log.Fatal(err)
}

func connect(client net.Conn, target string, roundTrip time.Duration) {
	time.Sleep(roundTrip)
	server, err := net.Dial("tcp", target)
	if err != nil {
		log.Fatal(err)
	}
	go pass(server, client, roundTrip/2)
	pass(client, server, roundTrip/2)
}

// A packet is data on its way.
type packet struct {
	data *[128 << 10]byte
	size int
	due  time.Time
}

var buffers = sync.Pool{New: func() any { return new([128 << 10]byte) }}

// pass copies data in one direction, and closes the connection that it writes to at the end.
func pass(to, from net.Conn, delay time.Duration) {
	packets := make(chan packet, 256)
	go func() {
		defer close(packets)
		for err := error(nil); err == nil; {
			p := packet{data: buffers.Get().(*[128 << 10]byte)}
			p.size, err = from.Read(p.data[:])
			p.due = time.Now().Add(delay)
			packets <- p
		}
	}()
	for p := range packets {
		time.Sleep(time.Until(p.due))
		_, _ = to.Write(p.data[:p.size]) // if the peer has gone, the other direction closes from
		buffers.Put(p.data)
	}
	_ = to.Close() // the peer may have closed it
}
