package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/serve/health"
	"klogfs/internal/source/open"
)

func healthCommand() *cli.Command {
	return &cli.Command{
		Name:      "health",
		Usage:     "exit with 0 if klogfs answers Kafka's clients",
		ArgsUsage: "[HOST:PORT]",
		Description: `  klogfs health
  klogfs health kafka://127.0.0.1:9092
  klogfs health --timeout 1s && echo ready

The default is the first address of KLOGFS_LISTEN, or ` + defaultListen + `. The check needs no login, and
doesn't verify certificates. Without --users or --insecure, a server answers only its own user and root.`,
		Flags:        []cli.Flag{&cli.DurationFlag{Name: "timeout", Value: 5 * time.Second, Usage: "fail after `DURATION` without an answer"}},
		OnUsageError: usageError,
		Action:       healthAction,
	}
}

func healthAction(c *cli.Context) error {
	address, err := healthAddress(c)
	if err != nil {
		return err
	}
	timeout := c.Duration("timeout")
	if timeout <= 0 {
		return usage("--timeout %v is not above 0", timeout)
	}
	ctx, cancel := context.WithTimeout(c.Context, timeout)
	defer cancel()
	err = health.Check(ctx, address)
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return fmt.Errorf("%s doesn't answer within %v", address, timeout)
	case errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE):
		return fmt.Errorf("%s closes the connection: without --users or --insecure, klogfs admits only its own user and root; "+
			"see the server's log", address)
	}
	return fmt.Errorf("%s doesn't answer: %w", address, err)
}

func healthAddress(c *cli.Context) (string, error) {
	if c.NArg() > 1 {
		return "", unexpected(c.Args().Get(1))
	}
	origin := "the address"
	given, err := withoutScheme(c.Args().First())
	if err != nil {
		return "", err
	}
	if c.NArg() == 0 {
		origin = variableOf("listen")
		given, _, _ = strings.Cut(cmp.Or(os.Getenv(origin), defaultListen), ",")
	}
	address, err := hostAndPort(origin, given)
	if err != nil {
		return "", err
	}
	if address.Port == 0 {
		return "", usage("%s %s doesn't say which port the server has taken: give HOST:PORT", origin, given)
	}
	if isWildcard(address.Host) {
		address.Host = "127.0.0.1"
	}
	return address.Address(), nil
}

// withoutScheme returns the HOST:PORT in the address of a cluster, and any other text as it is.
func withoutScheme(address string) (string, error) {
	if open.NamedFile(address) != "" || strings.Contains(address, ",") {
		return "", usage("health checks one server, so it takes no list and no @NAME: give HOST:PORT or kafka://HOST:PORT")
	}
	if !isAddress(address) {
		return address, nil
	}
	brokers, err := cluster.ParseAddress(address)
	if err != nil {
		return "", usage("%v", err)
	}
	return brokers[0], nil
}
