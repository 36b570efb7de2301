package cli

import (
	"encoding/binary"
	"io"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// limpingCluster plays broker 1 of a cluster whose brokers 2 and 3 are down. Its groups have members, but no commits.
type limpingCluster struct {
	port int32
	// isOld limits the versions to those of Kafka 2.5.
	isOld bool
	// dirsCode is the error code for DescribeLogDirs.
	dirsCode int16
	// lacksCoordinator adds the topic of the groups, with a partition that has no leader.
	lacksCoordinator bool
}

// start returns the address of the cluster.
func (f limpingCluster) start(t *testing.T) string {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	f.port = int32(l.Addr().(*net.TCPAddr).Port)
	var running sync.WaitGroup
	running.Go(func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			running.Go(func() { f.serve(c) })
		}
	})
	t.Cleanup(func() {
		l.Close()
		running.Wait()
	})
	return "kafka://" + l.Addr().String()
}

func (f limpingCluster) serve(c net.Conn) {
	defer c.Close()
	for size := uint32(0); binary.Read(c, binary.BigEndian, &size) == nil; {
		in := kbin.Reader{Src: make([]byte, size)}
		if _, err := io.ReadFull(c, in.Src); err != nil {
			return
		}
		req := kmsg.RequestForKey(in.Int16())
		if req == nil { // the client of another test, whose server had this port before
			return
		}
		req.SetVersion(in.Int16())
		out := kbin.AppendInt32(nil, in.Int32())
		in.NullableString()
		if req.IsFlexible() {
			kmsg.SkipTags(&in)
		}
		if req.IsFlexible() && req.Key() != kmsg.ApiVersions.Int16() {
			out = append(out, 0)
		}
		if req.ReadFrom(in.Src) != nil {
			return
		}
		resp := req.ResponseKind()
		f.answer(req, resp)
		f.answerForGroups(req, resp)
		if _, err := c.Write(kbin.AppendBytes(nil, resp.AppendTo(out))); err != nil {
			return
		}
	}
}

func (f limpingCluster) answer(req kmsg.Request, resp kmsg.Response) {
	switch resp := resp.(type) {
	case *kmsg.ApiVersionsResponse:
		versions := map[kmsg.Key]int16{
			kmsg.ApiVersions: 3, kmsg.Fetch: 11, kmsg.Metadata: 9, kmsg.FindCoordinator: 3, kmsg.OffsetFetch: 7, kmsg.DescribeConfigs: 2,
			kmsg.ListGroups: 3, kmsg.DescribeGroups: 5, kmsg.DescribeLogDirs: 1,
		}
		if !f.isOld {
			versions[kmsg.ListGroups] = 5
			versions[kmsg.DescribeLogDirs] = 4
			versions[kmsg.ConsumerGroupDescribe] = 1
		}
		for key, version := range versions {
			resp.ApiKeys = append(resp.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key.Int16(), MaxVersion: version})
		}
	case *kmsg.MetadataResponse:
		resp.Brokers = []kmsg.MetadataResponseBroker{{NodeID: 1, Host: "127.0.0.1", Port: f.port}}
		resp.Topics = []kmsg.MetadataResponseTopic{{Topic: new("t"), Partitions: []kmsg.MetadataResponseTopicPartition{
			{Partition: 0, Leader: 1, Replicas: []int32{1}, ISR: []int32{1}},
			{Partition: 1, Leader: 1, Replicas: []int32{1, 2, 3}, ISR: []int32{1, 2}},
			{Partition: 2, Leader: -1, Replicas: []int32{2, 3}, ISR: []int32{2, 3}},
		}}}
		if f.lacksCoordinator {
			resp.Topics = append(resp.Topics, kmsg.MetadataResponseTopic{
				Topic: new("__consumer_offsets"), Partitions: resp.Topics[0].Partitions,
			})
		}
	case *kmsg.DescribeConfigsResponse:
		for _, r := range req.(*kmsg.DescribeConfigsRequest).Resources {
			minISR := kmsg.DescribeConfigsResponseResourceConfig{
				Name: "min.insync.replicas", Value: new("2"), Source: kmsg.ConfigSourceDynamicTopicConfig,
			}
			resp.Resources = append(resp.Resources, kmsg.DescribeConfigsResponseResource{
				ResourceType: r.ResourceType, ResourceName: r.ResourceName, Configs: []kmsg.DescribeConfigsResponseResourceConfig{minISR},
			})
		}
	case *kmsg.DescribeLogDirsResponse:
		resp.ErrorCode = f.dirsCode
		if f.dirsCode == 0 {
			partitions := []kmsg.DescribeLogDirsResponseDirTopicPartition{{Size: 7}}
			logs := []kmsg.DescribeLogDirsResponseDirTopic{{Topic: "t", Partitions: partitions}}
			resp.Dirs = []kmsg.DescribeLogDirsResponseDir{{Dir: "/a", Topics: logs}, {Dir: "/b", ErrorCode: kerr.KafkaStorageError.Code}}
		}
	}
}

func (f limpingCluster) answerForGroups(req kmsg.Request, resp kmsg.Response) {
	switch resp := resp.(type) {
	case *kmsg.FindCoordinatorResponse:
		resp.NodeID = 1
		resp.Host = "127.0.0.1"
		resp.Port = f.port
		codes := map[string]int16{"secret": kerr.GroupAuthorizationFailed.Code, "homeless": kerr.CoordinatorNotAvailable.Code}
		resp.ErrorCode = codes[req.(*kmsg.FindCoordinatorRequest).CoordinatorKey]
	case *kmsg.ListGroupsResponse:
		resp.Groups = []kmsg.ListGroupsResponseGroup{
			{Group: "joining", ProtocolType: "consumer", GroupState: "PreparingRebalance", GroupType: "classic"},
			{Group: "workers", ProtocolType: "connect", GroupState: "Stable", GroupType: "classic"},
		}
		if !f.isOld {
			resp.Groups = append(resp.Groups, kmsg.ListGroupsResponseGroup{
				Group: "modern", ProtocolType: "consumer", GroupState: "Reconciling", GroupType: "consumer",
			})
		}
		if f.lacksCoordinator {
			resp.Groups = append(resp.Groups[:1], kmsg.ListGroupsResponseGroup{
				Group: "x\ny", ProtocolType: "consumer", GroupState: "Empty", GroupType: "classic",
			})
		}
	case *kmsg.OffsetFetchResponse:
		if req.(*kmsg.OffsetFetchRequest).Group == "stale" {
			resp.Topics = []kmsg.OffsetFetchResponseTopic{{Topic: "gone", Partitions: []kmsg.OffsetFetchResponseTopicPartition{{Offset: 7}}}}
		}
	case *kmsg.DescribeGroupsResponse:
		g := kmsg.DescribeGroupsResponseGroup{Group: req.(*kmsg.DescribeGroupsRequest).Groups[0], State: "Dead"}
		if protocol := map[string]string{"joining": "consumer", "workers": "connect", "a\x1b": "consumer"}[g.Group]; protocol != "" {
			g.State = "PreparingRebalance"
			g.ProtocolType = protocol
			g.Members = []kmsg.DescribeGroupsResponseGroupMember{{MemberID: "m", ClientID: "c", ClientHost: "/h"}}
		}
		if g.Group == "idle" {
			g.State = "Empty"
			g.ProtocolType = "consumer"
		}
		resp.Groups = append(resp.Groups, g)
	case *kmsg.ConsumerGroupDescribeResponse:
		g := kmsg.ConsumerGroupDescribeResponseGroup{Group: req.(*kmsg.ConsumerGroupDescribeRequest).Groups[0]}
		g.ErrorCode = kerr.GroupIDNotFound.Code
		if g.Group == "modern" {
			target := kmsg.Assignment{TopicPartitions: []kmsg.AssignmentTopicPartition{{Topic: "t", Partitions: []int32{1, 0}}}}
			g = kmsg.ConsumerGroupDescribeResponseGroup{Group: g.Group, State: "Reconciling", Epoch: 6, AssignmentEpoch: 5}
			g.Members = []kmsg.ConsumerGroupDescribeResponseGroupMember{
				{
					MemberID: "a", InstanceID: new("i"), MemberEpoch: 4, MemberType: 1,
					ClientID: "c", ClientHost: "/h", TargetAssignment: target,
				},
				{MemberID: "b", MemberEpoch: 3, ClientID: "c", ClientHost: "/h", Assignment: target},
			}
		}
		resp.Groups = append(resp.Groups, g)
	}
}

// TestLimpingCluster checks what topic, groups and log-dirs say about a cluster that is unhealthy, old, or says no.
func TestLimpingCluster(t *testing.T) {
	usual := limpingCluster{}.start(t)
	old := limpingCluster{isOld: true}.start(t)
	denying := limpingCluster{dirsCode: kerr.ClusterAuthorizationFailed.Code}.start(t)
	oldDenying := limpingCluster{isOld: true, dirsCode: kerr.ClusterAuthorizationFailed.Code}.start(t)
	headless := limpingCluster{lacksCoordinator: true}.start(t)
	const noLeader = "the partitions [2] of __consumer_offsets have no leader"
	const joining = "GROUP CONSUMER-ID HOST CLIENT-ID #PARTITIONS joining m /h c 0"
	for _, test := range []struct {
		cluster, line string
		code          int
		// stdout is the whole output with single spaces, and stderr a part of the messages.
		stdout, stderr string
	}{
		{usual, "topic --describe --under-replicated-partitions", 0, "Topic: t Partition: 1 Leader: 1 Replicas: 1,2,3 Isr: 1,2", ""},
		{usual, "topic describe --unavailable-partitions", 0, "Topic: t Partition: 2 Leader: none Replicas: 2,3 Isr: 2,3", ""},
		{
			usual, "topic describe --under-min-isr-partitions", 0,
			"Topic: t Partition: 0 Leader: 1 Replicas: 1 Isr: 1 Topic: t Partition: 2 Leader: none Replicas: 2,3 Isr: 2,3", "",
		},
		{
			usual, "topic describe --at-min-isr-partitions", 0,
			"Topic: t Partition: 1 Leader: 1 Replicas: 1,2,3 Isr: 1,2 Topic: t Partition: 2 Leader: none Replicas: 2,3 Isr: 2,3", "",
		},
		{usual, "topic describe --unavailable-partitions --json", 0, `{"topic":"t","internal":false,"topicId":"","partitionCount":3,` +
			`"replicationFactor":1,"config":{"min.insync.replicas":"2"},` +
			`"partitions":[{"partition":2,"leader":-1,"replicas":[2,3],"isr":[2,3]}]}`, ""},

		{usual, "groups --list", 0, "joining modern", ""},
		{old, "groups --list", 0, "joining", ""},
		{old, "groups --list --type --state", 0, "GROUP TYPE STATE joining Classic PreparingRebalance", ""},
		{usual, "groups --list --state reconciling,Empty", 0, "GROUP STATE modern Reconciling", ""},
		{usual, "groups --list --type=classic --json", 0, `{"group":"joining","type":"Classic","state":"PreparingRebalance"}`, ""},
		{usual, "groups --list --state Stabel", 2, "", `--state "Stabel" is not Stable, Empty`},
		{usual, "groups --describe --group joining", 0, "", `group "joining" has 1 member, but no offsets`},
		{old, "groups --describe --members --group joining", 0, "GROUP CONSUMER-ID HOST CLIENT-ID #PARTITIONS joining m /h c 0", ""},
		{
			usual, "groups --describe --members --verbose --group modern", 0,
			"GROUP CONSUMER-ID GROUP-INSTANCE-ID HOST CLIENT-ID #PARTITIONS " +
				"CURRENT-EPOCH CURRENT-ASSIGNMENT TARGET-EPOCH TARGET-ASSIGNMENT UPGRADED " +
				"modern a i /h c 0 4 - 5 t:0,1 true modern b - /h c 2 3 t:0,1 5 - false", "",
		},
		{usual, "groups --describe --members --group workers", 1, "", `its members use the protocol "connect"`},
		{usual, "groups --describe --state --group gone", 1, "", `describe group "gone": unknown consumer group`},
		{old, "groups --describe --state --group gone", 1, "", `describe group "gone": unknown consumer group`},
		{usual, "groups --describe --state --group secret", 1, "", "access denied"},
		{usual, "groups --describe --members --group homeless --timeout 500ms", 1, "", "timed out"},
		{usual, "groups --describe --group idle", 1, "", `describe group "idle": unknown consumer group`},
		{
			usual, "groups --describe --group stale --topic gone", 0,
			"GROUP TOPIC PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG CONSUMER-ID HOST CLIENT-ID stale gone 0 7 - - - - -", "",
		},
		{usual, "groups --describe --group stale --topic other", 0, "", "no selected group has offsets"},
		{usual, "groups --describe --members --group secret --group joining", 1, joining, "1 of 2 groups couldn't be described"},
		{usual, "groups --describe --members --group a\x1b", 0, `GROUP CONSUMER-ID HOST CLIENT-ID #PARTITIONS a\x1B m /h c 0`, ""},
		{headless, "groups --list", 1, "joining", noLeader},
		{headless, "groups --list --state", 1, `GROUP STATE joining PreparingRebalance x\x0Ay Empty`, noLeader},
		{headless, "groups --describe --members --all-groups", 1, joining, noLeader},
		{headless, "groups --describe --members --group joining", 0, joining, ""},
		{usual, "groups --delete --group joining", 1, "", "the group has active members"},

		{
			usual, "log-dirs --json", 1, `{"broker":1,"logDir":"/a","topic":"t","partition":0,"size":7,"offsetLag":0,"isFuture":false}`,
			"broker 3: it isn't among the running brokers [1]",
		},
		{usual, "log-dirs --json --broker-list 1 --topic u*", 1, "", `log directory "/b" of broker 1: KAFKA_STORAGE_ERROR`},
		{denying, "log-dirs --describe --broker-list 1", 1, `{"brokers":[],"version":1}`, "broker 1: access denied"},
		{oldDenying, "log-dirs --json --broker-list 1", 1, "", "broker 1: access denied"},
	} {
		var stdout, stderr strings.Builder
		code := Run(strings.Fields("klogfs "+test.line+" "+test.cluster), &stdout, &stderr)
		got := strings.Join(strings.Fields(stdout.String()), " ")
		hasMessage := strings.Contains(stderr.String(), test.stderr) && (test.stderr != "" || stderr.Len() == 0)
		if code != test.code || got != test.stdout || !hasMessage {
			t.Errorf("%s: got exit code %d with\n%s\n%s\nwant %+v", test.line, code, got, &stderr, test)
		}
	}
}
