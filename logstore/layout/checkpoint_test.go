package layout

import (
	"errors"
	"maps"
	"slices"
	"testing"

	"klogfs/internal/kafka/naming"
)

func TestOffsetsCheckpoint(t *testing.T) {
	for file, want := range map[string]map[naming.TopicPartition]int64{
		"0\n0\n":                       {},
		"0\n1\norders 0 42\n":          {{Topic: "orders", Partition: 0}: 42},
		"0\n3\na 0 1\na 10 3\nb 0 2\n": {{Topic: "a", Partition: 0}: 1, {Topic: "a", Partition: 10}: 3, {Topic: "b", Partition: 0}: 2},
	} {
		got, err := ParseOffsets([]byte(file))
		if err != nil || !maps.Equal(got, want) {
			t.Errorf("%q is %v, %v", file, got, err)
		}
		if back := AppendOffsets(nil, got); string(back) != file {
			t.Errorf("%q is written as %q", file, back)
		}
	}
	if got, err := ParseOffsets(nil); err != nil || len(got) != 0 {
		t.Errorf("an empty file is %v, %v", got, err)
	}
	for _, file := range []string{
		"0", "0\n", "1\n0\n", "x\n0\n", "0\nx\n", "0\n2\na 0 1\n", "0\n0\na 0 1\n", "0\n1\na 0\n", "0\n1\na 0 1 2\n",
		"0\n1\na x 1\n", "0\n1\na 0 x\n", "0\n1\na 2147483648 1\n",
	} {
		if got, err := ParseOffsets([]byte(file)); !errors.Is(err, errCheckpoint) {
			t.Errorf("%q is %v, %v", file, got, err)
		}
	}
}

func TestEpochsCheckpoint(t *testing.T) {
	const file = "0\n2\n0 0\n3 17\n"
	got, err := ParseEpochs([]byte(file))
	if err != nil || !slices.Equal(got, []Epoch{{0, 0}, {3, 17}}) {
		t.Errorf("%v, %v", got, err)
	}
	if back := AppendEpochs(nil, got); string(back) != file {
		t.Errorf("written as %q", back)
	}
	for _, file := range []string{"0\n2\n3 0\n3 17\n", "0\n2\n3 17\n4 17\n", "0\n2\n3 17\n2 18\n", "0\n1\n3\n", "0\n1\nx 0\n"} {
		if got, err := ParseEpochs([]byte(file)); !errors.Is(err, errCheckpoint) {
			t.Errorf("%q is %v, %v", file, got, err)
		}
	}
}

func FuzzParseOffsets(f *testing.F) {
	f.Add([]byte("0\n2\na 0 1\nb 0 2\n"))
	f.Fuzz(func(t *testing.T, file []byte) {
		offsets, err := ParseOffsets(file)
		if err != nil {
			return
		}
		again, err := ParseOffsets(AppendOffsets(nil, offsets))
		if err != nil || !maps.Equal(again, offsets) {
			t.Errorf("%v is read back as %v, %v", offsets, again, err)
		}
	})
}
