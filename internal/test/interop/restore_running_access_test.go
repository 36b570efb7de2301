package interop

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"

	"klogfs/internal/backup"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// createsAccess runs the printed script for ACLs, quotas and group settings with awkward names. Only a user is missing afterwards.
func (r *brokerRestore) createsAccess() {
	const odd = "-CN=it's, \"né\"\n$(x)"
	t := r.t
	r.createTopic("guarded", 1, 1, nil)
	r.commitAt(odd, "guarded", 0)
	m := r.newMirror("--topic", "guarded")
	m.once()
	path := filepath.Join(m.dir, "cluster.json")
	var d backup.Description
	if err := json.Unmarshal(readFile(t, path), &d); err != nil {
		t.Fatal(err)
	}
	acl := func(permission, operation, pattern, resource, name string) {
		d.ACLs = append(d.ACLs, cluster.ACL{
			PermissionType: permission, Operation: operation, PatternType: pattern, ResourceType: resource, ResourceName: name,
			Principal: "User:" + odd, Host: "127.0.0.1",
		})
	}
	acl("ALLOW", "READ", "PREFIXED", "TOPIC", "guard")
	acl("ALLOW", "DESCRIBE_CONFIGS", "PREFIXED", "TOPIC", "guard")
	acl("DENY", "ALL", "LITERAL", "GROUP", odd)
	acl("ALLOW", "IDEMPOTENT_WRITE", "LITERAL", "CLUSTER", "kafka-cluster")
	d.Quotas = append(d.Quotas, cluster.Quota{
		Entity: map[string]*string{"user": nil, "client-id": new(odd)},
		Values: map[string]float64{"consumer_byte_rate": 1e10, "request_percentage": 12.5},
	})
	d.GroupConfigs[odd] = map[string]string{"share.auto.offset.reset": "earliest", "streams.rack.aware.assignment.tags": "zone,row"}
	d.SCRAMUsers = append(d.SCRAMUsers, cluster.SCRAMUser{Name: odd, Mechanism: "SCRAM-SHA-256", Iterations: 4096})
	file, err := json.Marshal(d)
	if err != nil {
		t.Fatal(err)
	}
	fixture.WriteFile(t, path, file)

	args := []string{"restore", "--state-dir", r.stateDir, "--rename", "guarded=guarded-too", m.dir, r.sourceURL()}
	_, messages := runProgram(t, 0, klogfsBinary(t), args...)
	checkContains(t, "the messages", messages, "lacks 4 ACLs", "lacks 2 quotas", "lacks 2 group settings", "lacks 1 SCRAM user")
	runPrinted(t, messages, "lacks 4 ACLs", "LC_ALL=C", "PATH="+kafkatest.Require(t).Scripts(t)+":"+os.Getenv("PATH"))
	retry(t, func(context.Context) error {
		_, messages := runProgram(t, 0, klogfsBinary(t), append(args, "--catch-up")...)
		if strings.Count(messages, "the target lacks") != 1 || !strings.Contains(messages, "lacks 1 SCRAM user") {
			return errors.New(messages)
		}
		return nil
	})
}
