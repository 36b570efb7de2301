package coordinator_test

import (
	"testing"

	"klogfs/internal/kafka/coordinator"
)

func TestParseMembership(t *testing.T) {
	const classicKey, classic = "\x00\x02\x00\x01g", "\x00\x00\x00\x01c\x00\x00\x00\x01\xff\xff\xff\xff\x00\x00\x00"
	const member = "\x00\x01m\x00\x01i\x00\x01h\x00\x00\x00\x09\x00\x00\x00\x00\x00\x00\x00\x00"
	for name, test := range map[string]struct {
		key        string
		value      []byte
		ok, active bool
	}{
		"classic":          {classicKey, []byte(classic + "\x01" + member), true, true},
		"classic, empty":   {classicKey, []byte(classic + "\x00"), true, false},
		"classic, deleted": {classicKey, nil, true, false},
		"consumer":         {"\x00\x05\x00\x01g\x00\x01m", []byte{0, 0}, true, true},
		"consumer, left":   {"\x00\x05\x00\x01g\x00\x01m", nil, true, false},
		"streams":          {"\x00\x13\x00\x01g\x00\x01m", []byte{0, 0}, true, true},
		"an epoch":         {"\x00\x03\x00\x01g", []byte{0, 0}, false, false},
	} {
		m, ok := coordinator.ParseMembership([]byte(test.key), test.value)
		if ok != test.ok || m.Active != test.active || ok && m.Group != "g" {
			t.Errorf("%s: got %+v, %t", name, m, ok)
		}
	}
}
