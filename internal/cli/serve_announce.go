package cli

import (
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/serve"
)

// servingPrefix starts the last line that announceServer prints. The first listener's address follows.
const servingPrefix = "klogfs: serving on "

// announcedAddress returns the address in that line.
func announcedAddress(line string) string {
	address, _, _ := strings.Cut(strings.TrimPrefix(line, servingPrefix), " ")
	return address
}

// announceServer tells where clients find the server, and who can use it.
func announceServer(c *cli.Context, server *serve.Server) {
	st := server.Status()
	out := c.App.ErrWriter
	warnOfLeaderless(c, &st)
	announceAccess(c, server, st.Writable)
	for _, l := range server.Listeners {
		server.Log.Debug("serving", slog.String("listen", l.Addr().String()), slog.String("version", version()))
		if l.Addr().String() != l.Address() && c.IsSet("advertise") {
			fmt.Fprintf(out, "klogfs: clients of %s are told to connect to %s\n", l.Addr(), l.Address())
		} else if l != server.Listeners[0] {
			fmt.Fprintf(out, "klogfs: also listening on %s\n", l.Address())
		}
	}
	if server.Registry != nil {
		fmt.Fprintf(out, "klogfs: the schemas of %s are at %s\n", server.Registry.Topic, st.Registry)
	}
	if st.Commits == "" && c.Command.Name == "mount" {
		fmt.Fprintln(out, "klogfs: new commits of consumer groups end with this process, and groups/ doesn't show them; klogfs serve --state-dir keeps them")
	} else if st.Commits == "" {
		fmt.Fprintln(out, "klogfs: new commits of consumer groups end with this process; --state-dir keeps them")
	}
	try := "kcat -b " + usertext.ShellWord(st.Address)
	if server.TLS != nil || server.Users != nil {
		try += " -X security.protocol=" + st.Protocol
	}
	if server.TLS != nil {
		path, _ := filepath.Abs(c.String("tls-cert")) // it has been read
		try += " -X " + usertext.ShellWord("ssl.ca.location="+path)
	}
	if server.Users != nil {
		try += " -X sasl.mechanism=SCRAM-SHA-256 -X sasl.username=NAME -X sasl.password=PASSWORD"
	}
	fmt.Fprintf(out, servingPrefix+"%s (%s, %s); try %s -L\n",
		st.Address, usertext.Count(st.Topics, "topic", "topics"), usertext.Count(st.Partitions, "partition", "partitions"), try)
}

// announceAccess tells if other users can use the server without a login, or other machines without TLS.
func announceAccess(c *cli.Context, server *serve.Server, writable bool) {
	may := "read"
	if writable {
		may = "read and write"
	}
	var public []string
	listeners := slices.Clone(server.Listeners)
	if server.Registry != nil {
		listeners = append(listeners, server.Registry.Listener)
	}
	for _, l := range listeners {
		if !l.Addr().(*net.TCPAddr).IP.IsLoopback() {
			public = append(public, l.Addr().String())
		}
	}
	switch {
	case len(public) > 0 && server.Users == nil:
		warn(c, "everybody who reaches %s can %s all topics; --users demands a login", strings.Join(public, " or "), may)
	case len(public) > 0 && server.TLS == nil:
		warn(c, "passwords and records cross the network in the clear; --tls-cert encrypts them")
	case server.Users == nil && !server.OwnerOnly && !c.Bool("temporary"):
		fmt.Fprintf(c.App.ErrWriter, "klogfs: every user of this machine can %s all topics; --users demands a login\n", may)
	}
}

func warnOfLeaderless(c *cli.Context, st *serve.Status) {
	const canNotRead, lackCommits, lackRecords = "can't read %s, such as %s: the log above says why",
		"the directories lack %s with commits, such as %s: add the disks of the other brokers; " +
			"their groups fail, or with --accept-loss begin where auto.offset.reset says",
		"the directories lack %s, such as %s; consumers wait for them: add the disks of the other brokers"
	found := map[string][]string{}
	for _, name := range st.Leaderless {
		message := lackRecords
		if slices.Contains(st.Offline, name) {
			message = canNotRead
		} else if strings.HasPrefix(name, naming.GroupsTopic+"-") {
			message = lackCommits
		}
		found[message] = append(found[message], name)
	}
	for _, message := range []string{canNotRead, lackRecords, lackCommits} {
		if names := found[message]; len(names) > 0 {
			warn(c, message, usertext.Count(len(names), "partition", "partitions"), names[0])
		}
	}
}
