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
	"klogfs/internal/serve"
	"klogfs/logstore/layout"
)

// announceServer tells where clients find the server, and who can use it.
func announceServer(c *cli.Context, server *serve.Server, listening *net.TCPAddr) {
	st, out := server.Status(), c.App.ErrWriter
	server.Log.Debug("serving", slog.String("listen", listening.String()), slog.String("version", version()))
	warnOfLeaderless(c, &st)
	may := "read"
	if st.Writable {
		may = "read and write"
	}
	switch {
	case !listening.IP.IsLoopback() && server.Users == nil:
		warn(c, "everybody who reaches %s can %s all topics; --users demands a login", listening, may)
	case !listening.IP.IsLoopback() && server.TLS == nil:
		warn(c, "passwords and records cross the network in the clear; --tls-cert encrypts them")
	case server.Users == nil:
		fmt.Fprintf(out, "klogfs: every user of this machine can %s all topics; --users demands a login\n", may)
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
	fmt.Fprintf(out, "klogfs: serving on %s (%s, %s); try %s -L\n",
		st.Address, plural(st.Topics, "topic", "topics"), plural(st.Partitions, "partition", "partitions"), try)
}

func warnOfLeaderless(c *cli.Context, st *serve.Status) {
	const canNotRead, lackCommits, lackRecords = "can't read %s, such as %s: the log above says why",
		"the directories lack %s with commits, such as %s; their groups begin where auto.offset.reset says: add the disks of the other brokers",
		"the directories lack %s, such as %s; consumers wait for them: add the disks of the other brokers"
	found := map[string][]string{}
	for _, name := range st.Leaderless {
		message := lackRecords
		if slices.Contains(st.Offline, name) {
			message = canNotRead
		} else if strings.HasPrefix(name, layout.GroupsTopic+"-") {
			message = lackCommits
		}
		found[message] = append(found[message], name)
	}
	for _, message := range []string{canNotRead, lackRecords, lackCommits} {
		if names := found[message]; len(names) > 0 {
			warn(c, message, plural(len(names), "partition", "partitions"), names[0])
		}
	}
}
