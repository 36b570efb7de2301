package mirror

import (
	"encoding/json"
	"os"
	"testing"

	"klogfs/internal/source/status"
)

// TestStatusOfGroupsAhead: a status whose groups may be ahead vouches for no log, however its problem is worded. Commit 40a4ce94
// wrote the file, and had only the words.
func TestStatusOfGroupsAhead(t *testing.T) {
	file, err := os.ReadFile("testdata/ahead-40a4ce94.json")
	if err != nil {
		t.Fatal(err)
	}
	var s status.Status
	if err := json.Unmarshal(file, &s); err != nil {
		t.Fatal(err)
	}
	if logs := logsWithAllRecords(&s); logs != nil {
		t.Errorf("the old status vouches for %v", logs)
	}
	s.Problems = []string{"a-0: other words"}
	if logs := logsWithAllRecords(&s); !logs["a-0"] {
		t.Errorf("with another problem, the status vouches only for %v", logs)
	}
	s.GroupsMayBeAhead = true
	if logs := logsWithAllRecords(&s); logs != nil {
		t.Errorf("with the field, the status vouches for %v", logs)
	}
}
