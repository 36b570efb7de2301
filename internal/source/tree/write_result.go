package tree

// A WriteFailure tells why the last write to an open file has failed. An errno says too little, and the file errors has
// the failures of all writers.
type WriteFailure struct {
	// Reason is empty if the write has succeeded.
	Reason string `json:"reason"`
	// InDoubt is set if more may be stored than write(2) has returned.
	InDoubt bool `json:"inDoubt"`
}

// AskFailure is the ioctl(2) that fills a buffer of FailureBytes with a WriteFailure as JSON, and returns its length.
const (
	AskFailure   = iocRead<<30 | FailureBytes<<16 | 'k'<<8 | 1
	FailureBytes = 8000
	iocRead      = 2
)

// SkipChecks is the ioctl(2) with which klogfs produce passes --force on to an open file. Its buffer has one byte.
const SkipChecks = iocRead<<30 | 1<<16 | 'k'<<8 | 2
