package interop

import (
	"maps"
	"slices"
	"strconv"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// hostedCommand is a column of the matrix.
type hostedCommand struct {
	name string
	// needs has the requests with which it does its work.
	needs []kmsg.Key
	// run runs the command, and compares the records with those that franz-go has written or reads.
	run func(*hostedCell)
}

// hostedCondition is a row of the matrix.
type hostedCondition struct {
	name     string
	commands []hostedCommand
	// sizes has the number of records in each partition. A record has 1,000 bytes.
	sizes []int
	// impose prepares a cell, and returns a function that checks afterwards that the condition has applied.
	impose func(*hostedCell) (check func())
}

var writingCommands = []hostedCommand{
	{"write", []kmsg.Key{kmsg.Produce}, func(c *hostedCell) { c.writeFiles() }},
	{"write-behind", []kmsg.Key{kmsg.Produce}, func(c *hostedCell) { c.writeFiles("--write-behind") }},
	{"produce", []kmsg.Key{kmsg.Produce}, (*hostedCell).produceLines},
}

var allCommands = slices.Concat([]hostedCommand{
	{"restore", []kmsg.Key{kmsg.CreateTopics, kmsg.Produce, kmsg.Fetch, kmsg.OffsetCommit}, (*hostedCell).restoreBackup},
	{"mirror", []kmsg.Key{kmsg.Fetch}, (*hostedCell).mirrorOnce},
	{"cat", []kmsg.Key{kmsg.Fetch}, (*hostedCell).catTopic},
	{"read", []kmsg.Key{kmsg.Fetch}, (*hostedCell).readFiles},
	{"follow", []kmsg.Key{kmsg.Fetch}, (*hostedCell).followFiles},
	{"mkdir", []kmsg.Key{kmsg.CreateTopics}, (*hostedCell).makeTopics},
}, writingCommands)

// affectedRequests has the conditions that affect only one kind of request.
var affectedRequests = map[string]kmsg.Key{
	"consumer_byte_rate":       kmsg.Fetch,
	"producer_byte_rate":       kmsg.Produce,
	"controller_mutation_rate": kmsg.CreateTopics,
	"event-hubs-limit":         kmsg.Produce,
	"max.request.size":         kmsg.Produce,
	"fixed-policy":             kmsg.CreateTopics,
	"no-step-to-both":          kmsg.CreateTopics,
	"lost-answers-old":         kmsg.Produce, // for the others, it is the same as lost-answers
}

// The quotas come first, so that the other cells run while those wait.
var hostedConditions = []hostedCondition{
	{"request_percentage", allCommands, fewRecords, underRequestQuota},
	{"consumer_byte_rate", allCommands, threeLargeBatches, underQuota("consumer_byte_rate", hostedByteRate, kmsg.Fetch)},
	{"producer_byte_rate", allCommands, oneLongPartition, underQuota("producer_byte_rate", hostedByteRate, kmsg.Produce)},
	{"controller_mutation_rate", allCommands, []int{10}, underQuota("controller_mutation_rate", hostedMutationRate, kmsg.CreateTopics)},

	{"event-hubs-limit", allCommands, fullBatchAndMore, underEventHubsLimit},
	{"max.request.size", allCommands, fullBatchAndMore, underOwnLimit},

	{"fixed-policy", allCommands, fewRecords, underPolicy},    // MSK Serverless
	{"no-step-to-both", allCommands, fewRecords, underPolicy}, // Confluent Cloud

	{"few-logins", allCommands, fiftyPartitions, withFewLogins},
	{"lost-answers", allCommands, longAndShort, lostAnswers{}.impose},
	{"lost-answers-old", allCommands, longAndShort, lostAnswers{old: true}.impose},
	{"lost-answers-no-read", writingCommands, longAndShort, lostAnswers{writeOnly: true}.impose},
	{"lost-answers-old-no-read", writingCommands, longAndShort, lostAnswers{old: true, writeOnly: true}.impose},
}

// TestHostedMatrix runs each command under each quota, limit and policy of hosted clusters, and behind a proxy that limits
// logins or loses answers. Each record must arrive once and in order. The conditions state their other rules.
//
// If a command doesn't need the requests that a condition affects, the cell is left to make soak.
// Run one cell with KLOGFS_SOAK=1 and -run TestHostedMatrix/few-logins/cat.
func TestHostedMatrix(t *testing.T) {
	t.Parallel()
	fixture.Require(t, "/dev/fuse", "sh", "cat", "mkdir")
	brokers := startHostedBrokers(t)
	cells := hostedRunner{t: t, working: make(chan struct{}, 3)}
	defer cells.all.Wait()
	for _, condition := range hostedConditions {
		for _, command := range condition.commands {
			cells.start(condition.name+"/"+command.name, func(t *testing.T, rest func()) {
				if key, ok := affectedRequests[condition.name]; ok && !slices.Contains(command.needs, key) {
					fixture.Soak(t)
				}
				c := newHostedCell(t, brokers, condition.name+"."+command.name, condition.sizes)
				c.needs = command.needs
				c.rest = rest
				check := condition.impose(c)
				command.run(c)
				check()
			})
		}
	}
	for name, test := range hostedReaderTests {
		cells.start("readers/"+name, func(t *testing.T, _ func()) { test(newHostedCell(t, brokers, name, fewRecords)) })
	}
}

// hostedRunner runs subtests at the same time. t.Parallel would run only one for each core, although many just wait for a quota.
type hostedRunner struct {
	t       *testing.T
	working chan struct{}
	all     sync.WaitGroup
}

// start starts a subtest when few others are working. The subtest calls rest if it mostly waits from then on.
func (r *hostedRunner) start(name string, test func(t *testing.T, rest func())) {
	r.working <- struct{}{}
	rest := sync.OnceFunc(func() { <-r.working })
	r.all.Go(func() {
		defer rest()
		r.t.Run(name, func(t *testing.T) { test(t, rest) })
	})
}

// hostedBrokers are shared by all cells. Each is a cluster of its own.
type hostedBrokers struct {
	// usual has quotas for some client IDs, and a listener at loginAddr for users with few rights.
	usual     *kafkatest.Broker
	loginAddr string
	// strict has the request limit of Event Hubs, and policies for some topics.
	strict *kafkatest.Broker
}

func startHostedBrokers(t *testing.T) *hostedBrokers {
	k := kafkatest.Require(t)
	klogfsBinary(t)
	both := map[string]string{
		"offset.metadata.max.bytes": "32000", // so that few partitions make a large commit
		"log.retention.ms":          "-1",
		"log.index.size.max.bytes":  "65536",
	}
	usual := plainLoginProperties()
	maps.Copy(usual, both)
	maps.Copy(usual, hostedQuotaWindows)
	usual["producer.id.expiration.check.interval.ms"] = "200"
	b := &hostedBrokers{usual: k.NewBroker(t, t.TempDir(), usual)}
	b.loginAddr = b.usual.AddListeners("SASL_PLAINTEXT")["SASL_PLAINTEXT"]
	b.usual.Start()

	both["socket.request.max.bytes"] = strconv.Itoa(eventHubsLimit)
	both["alter.config.policy.class.name"] = "CleanupPolicies"
	b.strict = k.WithPlugin(t, "testdata/hosted/CleanupPolicies.java").NewBroker(t, t.TempDir(), both)
	b.strict.Start()
	return b
}
