package interop

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/internal/fixture"
	"klogfs/internal/kafkatest"
)

// TestBackupPage runs the first commands of docs/backup.md, and those that produce a backup again.
func TestBackupPage(t *testing.T) {
	fixture.Require(t, "/dev/fuse", "jq", "cmp")
	k := kafkatest.Require(t)
	b := k.NewBroker(t, filepath.Join(t.TempDir(), "logs"), nil)
	b.Start()
	r := &restored{kafkaClient: newKafkaClient(t, b.Addr()), scripts: k.Scripts(t)}
	r.createTopic("orders", 1, 1, nil)
	r.produce([]*kgo.Record{{Topic: "orders", Key: []byte("k"), Value: []byte(`{"a":"\t"}`)}, {Topic: "orders", Value: []byte("v")}, {Topic: "orders", Key: []byte("k")}})
	r.shell("kcat -b $SERVER -q -c 2 -X auto.offset.reset=earliest -G billing orders")

	page, work := string(readFile(t, filepath.Join(fixture.Root(t), "docs", "backup.md"))), t.TempDir()
	run := func(commands string) string {
		commands = strings.NewReplacer(
			"broker:9092", b.Addr(), "broker1:9092", b.Addr(), "localhost:19092", kafkatest.ReserveAddr(t), "localhost:19093", kafkatest.ReserveAddr(t),
		).Replace(commands)
		return r.shell("cd " + work + "; PATH=" + filepath.Dir(klogfsBinary(t)) + ":$PATH; trap 'klogfs umount mnt || true' EXIT\n" + commands)
	}
	out := run(regexp.MustCompile("(?s)```sh\n(.*?)```").FindStringSubmatch(page)[1] + "wait $! || true")
	if !regexp.MustCompile(`billing +orders +0 +2 +3 +1 `).MatchString(out) {
		t.Errorf("the new broker lacks the group:\n%s", out)
	}

	run("klogfs mount --daemon --log-file klogfs.log backup mnt\n" + regexp.MustCompile(`\$ (jq .*)`).FindStringSubmatch(page)[1])
	const records = "1 k 10 {\"a\":\"\\t\"}\n-1  1 v\n1 k -1 \n"
	checkEqual(t, "records that were produced again", r.kcat("orders", 0, "-f", `%K %k %S %s\n`), []byte(records+records))
}
