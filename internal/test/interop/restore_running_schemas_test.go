package interop

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"klogfs/internal/test/kafkatest"
)

const (
	restoredPay   = `{"type":"record","name":"Pay","fields":[{"name":"cents","type":"long"}]}`
	restoredStock = `{"type":"record","name":"Stock","fields":[{"name":"count","type":"long"}]}`
)

// storeWithSchema returns a store whose topic pay has a record with an ID. Its _schemas has no settings.
func (r *brokerRestore) storeWithSchema(id int) string {
	const script = `"$1" topic create --log-dirs "$2" --topic _schemas && "$1" topic create "$2" --topic pay &&
		printf '%s\n' "$3" | "$1" produce -K '|' "$2" _schemas && echo '{"cents":1250}' | "$1" produce --format decoded "$2" pay`
	dir := r.t.TempDir()
	record := fmt.Sprintf(`{"keytype":"SCHEMA","subject":"pay-value","version":1,"magic":1}|{"subject":"pay-value","version":1,"id":%d,"schema":%q}`, id, restoredPay)
	runProgram(r.t, 0, "sh", "-c", script, "sh", klogfsBinary(r.t), dir, record)
	return dir
}

// restoreStore checks the exit code of a restore, and returns its messages.
func (r *brokerRestore) restoreStore(code int, args ...string) string {
	r.t.Helper()
	_, messages := runProgram(r.t, code, klogfsBinary(r.t), append([]string{"restore", "--state-dir", r.stateDir}, args...)...)
	return messages
}

// comparesWithRegistry: Apicurio has given the ID 1 to another schema, and 2 to the backup's.
func (r *brokerRestore) comparesWithRegistry() {
	t := r.t
	url := kafkatest.StartApicurio(t) + "/apis/ccompat/v6"
	for _, s := range [][2]string{{"stock-value", restoredStock}, {"pay-value", strings.Replace(restoredPay, "{", `{ "doc": "A payment.",`, 1)}} {
		response, err := http.Post(url+"/subjects/"+s[0]+"/versions", "application/json", strings.NewReader(fmt.Sprintf(`{"schema":%q}`, s[1])))
		if err != nil || response.StatusCode != http.StatusOK {
			t.Fatal(response, err)
		}
		response.Body.Close()
	}
	restore := func(code, id int, flags ...string) string {
		return r.restoreStore(code, append(flags, "--replication-factor=1", "--schema-registry", url, "--topic", "pay", r.storeWithSchema(id), r.sourceURL())...)
	}
	onlyNotes := regexp.MustCompile(`^klogfs: the newest record is from \S+\nklogfs: dry run: nothing was changed; .*\s*$`)
	if messages := restore(0, 2, "--dry-run"); !onlyNotes.MatchString(messages) {
		t.Errorf("the same schema gets a warning: %s", messages)
	}
	checkContains(t, "the warning", restore(0, 3, "--dry-run"), "lacks the schemas for ID 3 in the values of pay")
	refusal := restore(1, 1)
	checkContains(t, "the refusal", refusal, "another schema than the backup for ID 1 in the values of pay")
	_, command, _ := strings.Cut(refusal, "most settings:\n")
	runProgram(t, 0, "sh", "-ec", `klogfs() { "$0" "$@"; }; `+command, klogfsBinary(t))
	decoded, _ := runProgram(t, 0, klogfsBinary(t), "cat", "--format", "decoded", "--schema-registry", url, r.sourceURL(), "pay")
	checkContains(t, "the copy", decoded, `{"cents":1250}`)
}

// fillsSchemasTopic restores the topic of a registry, and then compares with it without the right to read it.
func (r *brokerRestore) fillsSchemasTopic() {
	const user = "application"
	t, backup := r.t, r.storeWithSchema(1)
	r.restoreStore(0, backup, r.sourceURL(), "--topic", "_schemas")
	r.awaitConfig("_schemas", map[string]string{"cleanup.policy": "compact"})
	acls := []*kadm.ACLBuilder{secureACL(user, kadm.OpAll, "hidden-pay"), secureACL(user, kadm.OpDescribe, "_schemas")}
	r.broker.grant(t, acls...)
	messages := r.restoreStore(0, backup, "--topic", "pay", "--rename", "pay=hidden-pay",
		"--command-config", privateFile(t, securePlain(user)), "kafka://"+r.broker.addrs["SASL_PLAINTEXT"])
	checkContains(t, "the warning", messages, "can't see the cluster's schemas", "Read ", "--schema-registry URL")
}
