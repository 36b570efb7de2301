package shifts

import (
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/testbatch"
)

func TestMayBeSame(t *testing.T) {
	const testNow = 1_797_512_400_000
	build := func(value string) []byte {
		return testbatch.New(t, batch.BuilderOptions{}, func(b *batch.Builder) {
			b.Append(testNow, []byte("a"), []byte(value), nil)
			b.Append(testNow, []byte("b"), nil, nil)
		})
	}
	cleaned := func(below int64, epoch int32) []byte {
		keep := func(r *batch.Record) bool { return r.Offset < below }
		raw, _, err := new(batch.Filter).Append(nil, build("x"), &batch.Retention{Keep: keep, KeepEmpty: true, Horizon: testNow + 1})
		if err != nil {
			t.Fatal(err)
		}
		batch.SetPartitionLeaderEpoch(raw, epoch)
		return raw
	}
	header := func(raw []byte) *batch.Header {
		h, err := batch.ParseHeader(raw)
		if err != nil {
			t.Fatal(err)
		}
		return &h
	}
	original := header(build("x"))
	epoch := original.PartitionLeaderEpoch
	for name, tt := range map[string]struct {
		raw  []byte
		want bool
	}{
		"equal":          {build("x"), true},
		"delete horizon": {cleaned(2, epoch), true},
		"fewer records":  {cleaned(1, epoch), true},
		"no records":     {cleaned(0, epoch), true},
		"other value":    {build("y"), false},
		"other epoch":    {cleaned(1, epoch+1), false},
	} {
		if h := header(tt.raw); MayBeSame(original, h, false) != tt.want || MayBeSame(h, original, false) != tt.want {
			t.Errorf("%s: want %t in both directions", name, tt.want)
		}
	}
}

func TestOldFormats(t *testing.T) {
	message, other, converted := &batch.Header{Magic: 1, CRC: 1}, &batch.Header{Magic: 1, CRC: 2}, &batch.Header{Magic: batch.Magic, CRC: 2}
	if MayBeSame(message, other, false) || !MayBeSame(message, other, true) || !MayBeSame(message, message, false) || !MayBeSame(message, converted, false) {
		t.Error("messages must differ only by their checksums, and only if no cleaner can have changed them")
	}
}
