package main

import (
	"bytes"
	"fmt"
	"log"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// joinDevices creates two TUN devices, and passes the IP packets of each to the other, for ever. Unlike tc netem, that works with
// every kernel.
func joinDevices(nameA, nameB string, roundTrip time.Duration) error {
	a, err := createDevice(nameA)
	if err != nil {
		return err
	}
	b, err := createDevice(nameB)
	if err != nil {
		return err
	}
	go passPackets(a, b, roundTrip/2)
	passPackets(b, a, roundTrip/2)
	return nil
}

// createDevice returns a new TUN device. It disappears when the process ends.
func createDevice(name string) (*os.File, error) {
	request, err := unix.NewIfreq(name)
	if err != nil {
		return nil, fmt.Errorf("create %s: %w", name, err)
	}
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, fmt.Errorf("open /dev/net/tun: %w", err)
	}
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err != nil {
		return nil, fmt.Errorf("create %s: %w", name, err)
	}
	return os.NewFile(uintptr(fd), name), nil
}

// passPackets passes packets in one direction.
func passPackets(to, from *os.File, delay time.Duration) {
	type ipPacket struct {
		data []byte
		due  time.Time
	}
	packets := make(chan ipPacket, 1<<14)
	go func() {
		for p := range packets {
			time.Sleep(time.Until(p.due))
			_, _ = to.Write(p.data) // a device that is down drops packets, as a network does
		}
	}()
	buffer := make([]byte, 1<<16)
	for {
		size, err := from.Read(buffer)
		if err != nil {
			log.Fatal(err)
		}
		packets <- ipPacket{bytes.Clone(buffer[:size]), time.Now().Add(delay)}
	}
}
