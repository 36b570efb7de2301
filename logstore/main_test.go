package logstore_test

import (
	"testing"

	"klogfs/internal/test/fixture"
)

func TestMain(m *testing.M) { fixture.Main(m) }
