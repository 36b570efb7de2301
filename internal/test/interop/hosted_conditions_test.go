package interop

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/logintest"
)

const (
	// eventHubsLimit is the largest request that Azure Event Hubs takes.
	eventHubsLimit = 1_046_528
	// mostConnections is how many connections a command may open to a broker.
	mostConnections = 7
)

// underEventHubsLimit needs no setting of the client. A restore cuts a batch that exceeds the limit, and splits a large commit.
func underEventHubsLimit(c *hostedCell) func() {
	c.use(c.t, c.brokers.strict)
	c.checkHangsUp(eventHubsLimit + 1)
	return c.expectRequestsUpTo(eventHubsLimit)
}

// underOwnLimit is a smaller limit, which the client's file has as max.request.size. The proxy enforces it.
func underOwnLimit(c *hostedCell) func() {
	c.proxy.MaxRequest = 100_000
	c.properties += fmt.Sprintln("max.request.size =", c.proxy.MaxRequest)
	return c.expectRequestsUpTo(c.proxy.MaxRequest)
}

func (c *hostedCell) expectRequestsUpTo(limit int) (check func()) {
	c.commitBytes = limit/len(c.sizes) + 1
	return func() {
		if largest := c.traffic().LargestRequest; largest > limit {
			c.t.Errorf("a request has %d bytes, want at most %d", largest, limit)
		}
		if c.backedUp != 0 && (c.backedUp <= eventHubsLimit || c.backedUp > 1<<20) {
			c.t.Errorf("the backup's batch has %d bytes, want just under 1 MiB", c.backedUp)
		}
	}
}

// checkHangsUp checks that the broker closes a connection that announces a request of some size.
func (c *hostedCell) checkHangsUp(size uint32) {
	conn, err := net.Dial("tcp", c.listener)
	if err != nil {
		c.t.Fatal(err)
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(hangTimeout))
	conn.Write(binary.BigEndian.AppendUint32(nil, size))
	_, err = conn.Read(make([]byte, 1))
	if !errors.Is(err, io.EOF) {
		c.t.Fatalf("a request of %d bytes: got %v, want EOF", size, err)
	}
}

// underPolicy is the rule in CleanupPolicies.java that the cell's name chooses. Both refuse the step from delete to compact,delete.
func underPolicy(c *hostedCell) func() {
	c.use(c.t, c.brokers.strict)
	topic := c.name + ".probe"
	c.createTopic(topic, 1, 1, nil)
	return func() {
		retry(c.t, func(ctx context.Context) error {
			change := []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact,delete")}}
			results, err := c.admin.AlterTopicConfigs(ctx, change, topic)
			if err == nil && !errors.Is(results[0].Err, kerr.PolicyViolation) {
				c.t.Fatalf("a change of cleanup.policy: got %v, want a violation of the policy", results[0].Err)
			}
			return err
		})
	}
}

// withFewLogins is a small broker of MSK. A command goes on after "Too many connects", and needs only a handful of connections.
func withFewLogins(c *hostedCell) func() {
	rate := &logintest.Rate{PerSecond: 4, Crowded: []int{1, 3}}
	c.proxy.Mechanism = "AWS_MSK_IAM"
	c.proxy.Login = func([]byte) error { return rate.Admit() }
	c.properties += iamProperties
	c.env = append(c.env, awsVariables("made-up")...)
	return func() {
		traffic := c.traffic()
		if traffic.RefusedLogins == 0 {
			c.t.Error("no login was refused")
		}
		if traffic.Logins > mostConnections {
			c.t.Errorf("%d connections have logged in, want at most %d", traffic.Logins, mostConnections)
		}
	}
}

// lostAnswers is a network that breaks after the broker has done what it was asked. Only a user who may not read the log may fail,
// and only with records that are so old that the leader forgets their producer.
type lostAnswers struct{ old, writeOnly bool }

func (l lostAnswers) impose(c *hostedCell) func() {
	c.proxy.Lose = loseSomeAnswers(c.needs)
	c.mayFail = l.old && l.writeOnly
	if l.writeOnly {
		c.logInAsWriter()
	}
	if l.old {
		c.dated = time.Now().Add(-48 * time.Hour)
		c.proxy.Lost = c.awaitForgottenProducers
	}
	return func() {
		if losses := c.traffic().Losses; losses < len(c.needs) {
			c.t.Errorf("%d connections have lost answers, want at least %d", losses, len(c.needs))
		}
	}
}

// loseSomeAnswers loses the first answer to each kind of request. Later it loses two in a row, and a third request may never arrive.
func loseSomeAnswers(kinds []kmsg.Key) func(kmsg.Request) int {
	var mu sync.Mutex
	seen := map[kmsg.Key]int{}
	return func(req kmsg.Request) int {
		key := kmsg.Key(req.Key())
		create, ok := req.(*kmsg.CreateTopicsRequest)
		if !slices.Contains(kinds, key) || ok && create.ValidateOnly {
			return 0
		}
		mu.Lock()
		defer mu.Unlock()
		seen[key]++
		return map[int]int{1: 1, 4: 2}[seen[key]]
	}
}

// awaitForgottenProducers waits until the leaders of the cell's topic know no producer. Any goroutine may call it.
func (c *hostedCell) awaitForgottenProducers() {
	var partitions kadm.TopicsSet
	for n := range c.sizes {
		partitions.Add(c.name, int32(n))
	}
	tick := time.Tick(attemptInterval)
	err := fixture.Wait(func() error {
		<-tick
		described, err := c.admin.DescribeProducers(context.Background(), partitions) // it may outlast the command
		if producers := described.SortedProducers(); len(producers) > 0 {
			return fmt.Errorf("the leader still knows %v", producers)
		}
		return ignoreError(err, kerr.UnknownTopicOrPartition)
	})
	if err != nil {
		c.t.Error(err)
	}
}

// logInAsWriter makes klogfs a user who may only write to the cell's topic.
func (c *hostedCell) logInAsWriter() {
	const user = "only-writes"
	(&secureBroker{admin: c.admin}).grant(c.t, secureACL(user, kadm.OpWrite, c.name))
	c.listener = c.brokers.loginAddr
	c.properties += securePlain(user)
}
