package batch

import (
	"bytes"
	"fmt"
	"math"
	"reflect"
	"testing"
)

// mixedRecords returns records that AppendValuesUntil takes, between those that it leaves to Next.
func mixedRecords(t *testing.T) Records {
	t.Helper()
	var b Builder
	b.Begin(nil, BuilderOptions{})
	b.Append(1000, nil, []byte("first"), nil)
	b.Append(1000, []byte("key"), []byte("with a key"), nil)
	b.Append(999, []byte("null"), nil, nil)
	b.Append(1000, []byte{}, []byte{}, nil)
	b.Append(1001, nil, []byte("later"), nil)
	b.Append(1000, nil, []byte("with a header"), []RecordHeader{{Key: []byte("empty"), Value: []byte{}}})
	b.Append(1000, nil, bytes.Repeat([]byte("x"), 70), nil)
	b.Append(90_000, nil, []byte("much later"), nil)
	b.Append(-1, nil, []byte("without a timestamp"), nil)
	b.Append(1000, nil, nil, nil)
	encoded, err := b.Finish()
	if err != nil {
		t.Fatal(err)
	}
	var rs Records
	if err := new(Decoder).Decode(encoded, &rs); err != nil {
		t.Fatal(err)
	}
	return rs.Clone()
}

// compareValuesUntil reads records with AppendValuesUntil and Next in turn, and compares each step with Next alone. It returns
// how many records AppendValuesUntil has taken.
func compareValuesUntil(rs *Records, until int64) (taken int, _ error) {
	fast := rs.Clone()
	slow := rs.Clone()
	var got, want Record
	for more := true; more; {
		text, count := fast.AppendValuesUntil([]byte("before\n"), until, math.MaxInt)
		taken += count
		wantText := "before\n"
		for range count {
			if !slow.Next(&want) || want.Timestamp > until {
				return 0, fmt.Errorf("%q has a record that is damaged or too late", text)
			}
			wantText += string(want.Value) + "\n"
		}
		if string(text) != wantText {
			return 0, fmt.Errorf("got %q, want %q", text, wantText)
		}
		more = fast.Next(&got)
		wantsMore := slow.Next(&want)
		if more != wantsMore || more && !reflect.DeepEqual(&got, &want) {
			return 0, fmt.Errorf("the next record is %v (%t), want %v (%t)", got, more, want, wantsMore)
		}
	}
	gotErr := fmt.Sprint(fast.Err())
	wantErr := fmt.Sprint(slow.Err())
	if gotErr != wantErr {
		return 0, fmt.Errorf("got the error %s, want %s", gotErr, wantErr)
	}
	return taken, nil
}

func TestAppendValuesUntil(t *testing.T) {
	const logAppendTimeBit = 1 << 3
	for _, c := range []struct {
		name       string
		attributes Attributes
		until      int64
		least      int
	}{
		{"before all records", 0, math.MinInt64, 0},
		{"before the first record", 0, 999, 2},
		{"at the first record", 0, 1000, 7},
		{"after all records", 0, math.MaxInt64, 8},
		{"before the LogAppendTime", logAppendTimeBit, 89_999, 0},
		{"at the LogAppendTime", logAppendTimeBit, 90_000, 8},
	} {
		t.Run(c.name, func(t *testing.T) {
			rs := mixedRecords(t)
			rs.Header.Attributes |= c.attributes
			taken, err := compareValuesUntil(&rs, c.until)
			if err != nil {
				t.Fatal(err)
			}
			if taken < c.least {
				t.Errorf("it has taken %d records, want at least %d", taken, c.least)
			}
		})
	}
}

func TestAppendValuesUntilWithDamage(t *testing.T) {
	intact := mixedRecords(t)
	check := func(rs *Records, damage string, args ...any) {
		t.Helper()
		if _, err := compareValuesUntil(rs, 1000); err != nil {
			t.Fatalf("%s: %v", fmt.Sprintf(damage, args...), err)
		}
	}
	for at := range intact.b {
		rs := intact.Clone()
		for value := range 256 {
			rs.b[at] = byte(value)
			check(&rs, "byte %d is %d", at, value)
		}
		rs.b = rs.b[:at]
		check(&rs, "only %d bytes", at)
	}
	for n := range intact.Header.Count + 2 {
		rs := intact.Clone()
		rs.Header.Count = n
		check(&rs, "the count is %d", n)
		rs = intact.Clone()
		rs.Header.LastOffsetDelta = n
		check(&rs, "the last offset delta is %d", n)
	}
}
