//go:build !amd64

package match

import "testing"

func forEachScan(t *testing.T, test func(*testing.T)) { t.Run("native", test) }
