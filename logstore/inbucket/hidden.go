package inbucket

import (
	"sync"
	"sync/atomic"
)

// The engine's packages share some state about buckets.
// Their types embed the structs here under an unexported name, and only this package reaches the fields.

// InEnv is a part of segment.Env.
type InEnv struct{ log *Log }

type env interface{ inEnv() *InEnv }

func (e *InEnv) inEnv() *InEnv { return e }

// Of returns the Log of a *segment.Env. It is nil unless the log is in a bucket.
func Of(e env) *Log { return e.inEnv().log }

// Attach gives a new *segment.Env its Log.
func Attach(e env) { e.inEnv().log = &Log{} }

// InSegment is a part of segment.Segment.
type InSegment struct{ summary atomic.Pointer[Summary] }

type segment interface{ inSegment() *InSegment }

func (s *InSegment) inSegment() *InSegment { return s }

// SummaryOf returns the summary that the end of a *segment.Segment is from, if another process writes the log. Else it
// returns nil.
func SummaryOf(s segment) *Summary { return s.inSegment().summary.Load() }

// SetSummary sets what SummaryOf returns.
func SetSummary(s segment, summary *Summary) { s.inSegment().summary.Store(summary) }

// InDir is a part of logdir.Dir.
type InDir struct{ changes sync.RWMutex }

type dir interface{ inDir() *InDir }

func (d *InDir) inDir() *InDir { return d }

// Changes returns the lock of a *logdir.Dir that is held for reading while work in the background changes files, and for
// writing while a mirror takes a snapshot. It comes before all locks of partitions but PartitionCleaning, and is never held
// during a download.
func Changes(d dir) *sync.RWMutex { return &d.inDir().changes }

// These call unexported methods. The packages of their arguments set them when they are initialized.
var (
	// SummarizeSegment calls summarize of a *segment.Segment.
	SummarizeSegment func(s any) (Segment, error)
	// ResumeSegment calls resume of a *segment.Segment.
	ResumeSegment func(s any, summary *Summary)
	// SummarizeLog calls writeSummary of a *partition.Log.
	SummarizeLog func(log any) error
)
