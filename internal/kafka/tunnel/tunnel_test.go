package tunnel

import (
	"net"
	"strings"
	"syscall"
	"testing"

	"klogfs/internal/test/kafkatest"
	"klogfs/internal/test/logintest"
)

func TestRoutes(t *testing.T) {
	var given, fromFile Tunnel
	for tunnel, rules := range map[*Tunnel][]string{&given: {"A:1=x:2", "a=y", " b = [::1]:3"}, &fromFile: {"a:1=other:1", "[::2]:1=z"}} {
		for _, rule := range rules {
			if err := tunnel.AddRoute(rule); err != nil {
				t.Fatal(rule, err)
			}
		}
	}
	given.Complete(&fromFile)
	for address, want := range map[string]string{"a:1": "x:2", "A.:5": "y:5", "b:9": "[::1]:3", "[::2]:1": "z:1", "c:1": "c:1"} {
		if got := given.route(address); got != want {
			t.Errorf("%s leads to %s, want %s", address, got, want)
		}
	}
	for _, rule := range []string{"", "a", "a=", "=b", "a:1:b:2", "a:x=b", "a=b:65536", "a=b=c", "a=http://b"} {
		if given.AddRoute(rule) == nil {
			t.Errorf("%q was accepted", rule)
		}
	}
	for _, address := range []string{"host:1080", "http://host", "socks5h://", "socks5h://a:secret/@host"} {
		if err := given.SetProxy(address); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: got %v", address, err)
		}
	}
}

func TestProxy(t *testing.T) {
	proxy, closed := logintest.NewSOCKS(t, "-u", "ann", "-P", "secret/"), kafkatest.ReserveAddr(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	open := l.Addr().String()
	for _, tt := range []struct{ url, address, want string }{
		{"socks5h://ann:secret%2F@" + proxy, open, ""},
		{"socks5://ann:secret%2F@" + proxy, strings.Replace(open, "127.0.0.1", "localhost", 1), ""},
		{"socks5h://ann:secret%2F@" + proxy, closed, "the SOCKS proxy " + proxy + " didn't connect: connection refused"},
		{"socks5h://ann:secret@" + proxy, open, "authentication failed"},
		{"socks5h://" + closed, open, "the proxy " + closed + " is unreachable"},
	} {
		var tunnel Tunnel
		if err := tunnel.SetProxy(tt.url); err != nil {
			t.Fatal(err)
		}
		conn, err := tunnel.Dial(t.Context(), "tcp", tt.address)
		if (err == nil) != (tt.want == "") || err != nil && (!strings.Contains(err.Error(), tt.want) || strings.Contains(err.Error(), "secret")) {
			t.Errorf("%+v: got %v", tt, err)
		}
		if err != nil {
			continue
		}
		if _, isSocket := conn.(syscall.Conn); !isSocket || conn.RemoteAddr().String() != proxy {
			t.Errorf("%+v: got a %T to %s", tt, conn, conn.RemoteAddr())
		}
		conn.Close()
	}
}
