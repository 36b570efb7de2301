package format

import (
	"fmt"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
)

var rowsOfT = Formatter{Format: Rows, TopicPartition: naming.TopicPartition{Topic: "t", Partition: 3}, Schemas: fakeSchemas{}}

func rowOf(t *testing.T, f Formatter, r ProducerRecord) string {
	t.Helper()
	h, rec := decoded(t, r)
	return string(checkLine(t, f, h, rec))
}

// TestColumns checks each kind of data as a key and as a value.
func TestColumns(t *testing.T) {
	long := strings.Repeat("a", 20*pieceSize)
	for _, c := range []fieldKind{
		{nil, `null`},
		{[]byte{}, `""`},
		{[]byte("\x00a"), `["a"]`},
		{[]byte("\x00" + long), `["` + long + `"]`},
		{[]byte(`{"a": [1.50]}`), `{"a": [1.50]}`},
		{[]byte("\ufeff [\r\n1]\r\n"), `[  1]`},
		{[]byte(`12`), `"12"`},
		{[]byte(`null`), `"null"`},
		{[]byte(`"a"`), `"\"a\""`},
		{[]byte(`[INFO] up`), `"[INFO] up"`},
		{[]byte(nested(101)), `"` + nested(101) + `"`},
		{[]byte("{\xff}"), `{"base64":"e/99"}`},
	} {
		got := rowOf(t, rowsOfT, ProducerRecord{Timestamp: 1797516000003, Key: c.data, Value: c.data})
		want := `{"topic":"t","partition":3,"offset":0,"time":"2026-12-17T14:00:00.003Z","key":` + c.want + `,"value":` + c.want + `,"headers":{}}` + "\n"
		if got != want {
			t.Errorf("%.50q became %.300q, want %.300q", c.data, got, want)
		}
	}
}

func TestTimeOfRow(t *testing.T) {
	for timestamp, want := range map[int64]string{
		-1: `null`, 0: `"1970-01-01T00:00:00.000Z"`, 1797516000120: `"2026-12-17T14:00:00.120Z"`,
		1797516000000000: `"58931-01-06T08:00:00.000Z"`, // a producer has sent microseconds
	} {
		if got := rowOf(t, rowsOfT, ProducerRecord{Timestamp: timestamp}); !strings.Contains(got, `"time":`+want+",") {
			t.Errorf("%d gives %s, want %s", timestamp, got, want)
		}
	}
}

func TestHeadersOfRow(t *testing.T) {
	var headers []batch.RecordHeader
	add := func(name string, value []byte) {
		headers = append(headers, batch.RecordHeader{Key: []byte(name), Value: value})
	}
	add("z", []byte("1"))
	for i := range 5000 {
		add("again", fmt.Append(nil, i))
	}
	add("\xfe", []byte("hidden"))
	add("\xff", []byte("\xff"))
	add(`"`, nil)
	const want = `"headers":{"z":"1","again":"4999","` + "\ufffd" + `":{"base64":"/w=="},"\"":null}}` + "\n"
	if got := rowOf(t, rowsOfT, ProducerRecord{Headers: headers}); !strings.HasSuffix(got, want) {
		t.Errorf("%.300s, want %s", got, want)
	}
}

// TestRecordsWithoutRow checks what ends a text, and what a formatter may skip.
func TestRecordsWithoutRow(t *testing.T) {
	const misfit, unavailable = "\x00!no\nfit", "\x00?"
	for _, c := range []struct {
		key, value string
		skips      bool
		// want is a part of the row or of the error.
		row, err string
	}{
		{key: "k", value: misfit, err: `offset 0 of t-3: decode the value: no\x0Afit; the format jsonl has its bytes`},
		{key: "k", value: misfit, skips: true},
		{key: "k", value: unavailable, skips: true, err: "decode the value: the source of schemas is unavailable"},
		{key: unavailable, value: "v", skips: true, err: "decode the key: the source of schemas is unavailable"},
		{key: misfit + "\xff", value: "v", row: `"key":{"base64":"ACFubwpmaXT/"},"value":"v"`},
	} {
		f := rowsOfT
		f.SkipsUndecoded = c.skips
		line := rowOf(t, f, ProducerRecord{Key: []byte(c.key), Value: []byte(c.value)})
		row, err := Rows.CutAtUndecoded([]byte(line))
		if !strings.Contains(string(row), c.row) || (c.row == "") != (len(row) == 0) {
			t.Errorf("%+v: the row is %q", c, row)
		}
		for at := 0; c.err != "" && at < len(line)-1; at++ {
			if _, err := Rows.CutAtUndecoded([]byte(line[at : at+2])); err == nil {
				t.Fatalf("%+v: a read at %d doesn't fail", c, at)
			}
		}
		if (c.err == "") != (err == nil) || !strings.Contains(fmt.Sprint(err), c.err) {
			t.Errorf("%+v: the error is %v", c, err)
		}
	}
}
