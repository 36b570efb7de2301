package interop

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/test/kafkatest"
)

// TestRestoreOfSettings restores an ACL for TwoPhaseCommit, the configurations of groups, and the lag of a share group.
func TestRestoreOfSettings(t *testing.T) {
	t.Parallel()
	k := kafkatest.Require(t)
	b := k.NewBroker(t, t.TempDir(), restoreProperties)
	b.Start()
	old := &restored{kafkaClient: newKafkaClient(t, b.Addr()), scripts: k.Scripts(t)}
	old.createTopic("jobs", 2, 1, nil)
	old.shell("kafka-acls.sh --bootstrap-server $SERVER --add --allow-principal User:flink --operation TwoPhaseCommit --transactional-id tx")
	configs := map[string]map[string]string{
		"queue":         {"share.auto.offset.reset": "earliest"},
		"-it's=$(idle)": {"consumer.session.timeout.ms": "50000", "streams.rack.aware.assignment.tags": "zone,row"},
	}
	for group, config := range configs {
		for key, value := range config {
			old.configureGroup(group, key, &value)
		}
	}
	old.shell("seq 0 9 | kcat -b $SERVER -P -t jobs -p 0")
	old.share(10)
	old.produce([]*kgo.Record{{Topic: "jobs", Value: []byte("10")}, {Topic: "jobs", Value: []byte("11")}, {Topic: "jobs", Partition: 1, Value: []byte("12")}})
	lag, m := old.describeShareGroup(), old.newMirror()
	m.once()
	want := readSettings(t, m.dir)
	if diff := cmp.Diff(configs, want.GroupConfigs); diff != "" || len(want.ACLs) != 1 || want.ACLs[0].Operation != "TWO_PHASE_COMMIT" {
		t.Fatalf("the mirror has %+v", want)
	}
	if log := m.stderr.String(); strings.Count(log, "\n") != 1 {
		t.Errorf("the mirror has warned:\n%s", log)
	}

	// A restore into the stopped broker yields the script for an existing cluster.
	old.createTopic("empty", 1, 1, map[string]string{"retention.ms": "-1", "retention.bytes": "-1"})
	m.once()
	b.Stop()
	fromDisk := runRestore(t, 1, b.LogDir())
	runKlogfs(t, "restore", "--into-existing", "--topic", "empty", m.dir, b.LogDir())

	r := runRestore(t, 1, m.dir).start(t, restoreProperties)
	r.checkSettings(want)
	if got := r.describeShareGroup(); got != lag || !regexp.MustCompile(`(?m)^queue +jobs +0 +\d+ +2 *$`).MatchString(got) {
		t.Errorf("got\n%s\nwant lag 2 in jobs-0, as in the old cluster:\n%s", got, lag)
	}
	if got := slices.Sorted(strings.FieldsSeq(string(r.share(3)))); !slices.Equal(got, []string{"10", "11", "12"}) {
		t.Errorf("the share group gets %q", got)
	}
	r.nodes[0].Kill()

	fromDisk.start(t, restoreProperties).checkSettings(want)
	for group, config := range configs {
		for key := range config {
			fromDisk.configureGroup(group, key, nil)
		}
	}
	fromDisk.shell("sh " + filepath.Join(b.LogDir(), "commit-offsets.sh") + " --bootstrap-server $SERVER")
	fromDisk.checkSettings(want)
}

func (c *kafkaClient) describeShareGroup() string {
	c.t.Helper()
	return string(kafkatest.Require(c.t).Run(c.t, "org.apache.kafka.tools.consumer.group.ShareGroupCommand",
		"--bootstrap-server", c.seeds[0], "--describe", "--group", "queue", "--timeout", "120000"))
}

func readSettings(t *testing.T, mirror string) (s cluster.Settings) {
	t.Helper()
	if err := json.Unmarshal(readFile(t, filepath.Join(mirror, "cluster.json")), &s); err != nil {
		t.Fatal(err)
	}
	return s
}

// checkSettings waits until a mirror of the cluster has some ACLs and configurations of groups.
func (r *restored) checkSettings(want cluster.Settings) {
	r.t.Helper()
	m := r.newMirror("--topic", "jobs")
	retry(r.t, func(context.Context) error {
		m.once()
		got := readSettings(r.t, m.dir)
		if diff := cmp.Diff(want.ACLs, got.ACLs) + cmp.Diff(want.GroupConfigs, got.GroupConfigs); diff != "" {
			return fmt.Errorf("the settings differ:\n%s", diff)
		}
		return nil
	})
}

// configureGroup sets a key of a group, or deletes it for nil, and waits until the broker has the change.
func (c *kafkaClient) configureGroup(group, key string, value *string) {
	c.t.Helper()
	client, change := c.connect(), kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: value}
	if value == nil {
		change.Op = kmsg.IncrementalAlterConfigOpDelete
	}
	alter, describe := kmsg.NewPtrIncrementalAlterConfigsRequest(), kmsg.NewPtrDescribeConfigsRequest()
	alter.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{change},
	}}
	describe.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group, ConfigNames: []string{key}}}
	retry(c.t, func(ctx context.Context) error {
		resp, err := alter.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.Resources[0].ErrorCode)
	})
	retry(c.t, func(ctx context.Context) error {
		resp, err := describe.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		if keys := resp.Resources[0].Configs; len(keys) != 1 || (keys[0].Source == kmsg.ConfigSourceGroupConfig) != (value != nil) {
			return errNotYet
		}
		return nil
	})
}
