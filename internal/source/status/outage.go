package status

import (
	"fmt"
	"time"
)

// Outage is a time in which no broker has answered the mirror.
type Outage struct {
	// Since is the time of the last answer.
	Since time.Time `json:"since"`
	// Cause is the error of the last request for metadata.
	Cause string `json:"cause"`
}

// OutageText describes the outage, or returns "". Unlike the first of Problems, it has what a reader has corrected in the status.
func OutageText(s *Summary) string {
	if s.Outage == nil {
		return ""
	}
	since := s.Outage.Since.Local().Format(time.RFC3339)
	cluster := "the cluster has been unreachable since " + since
	if !s.Running { // it may be back
		cluster = "the cluster was unreachable from " + since + " until the mirror stopped"
	}
	backup := "the backup isn't known to be complete"
	if !s.UpToDate.IsZero() {
		backup = "the backup is complete up to " + s.UpToDate.Local().Format(time.RFC3339)
	}
	return fmt.Sprintf("%s, and %s (%s)", cluster, backup, s.Outage.Cause)
}

// OtherProblems returns Problems without the outage.
func OtherProblems(s *Summary) []string {
	if s.Outage == nil || len(s.Problems) == 0 {
		return s.Problems
	}
	return s.Problems[1:]
}
