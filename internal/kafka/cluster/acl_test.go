package cluster

import (
	"math"
	"testing"
)

func TestEnumsKeepEachNumber(t *testing.T) {
	for _, e := range []enum{resourceTypes, patternTypes, permissionTypes, operations, scramMechanisms} {
		for n := math.MinInt8; n <= math.MaxInt8; n++ {
			if got, err := e.code(e.name(int8(n))); int(got) != n || err != nil {
				t.Errorf("%d has the name %s, which is %d, %v", n, e.name(int8(n)), got, err)
			}
		}
	}
}
