package locks

// The types below stand for locks. The length of a type is the rank of its lock. See the package
// comment for the rules.

// Locks of what a caller opened.
type (
	// FollowerMu orders the calls of a Follower.
	FollowerMu [10]struct{}
	// TextFileMu is held during a call of a reader of a textfile.
	TextFileMu [12]struct{}
	// ReaderMu is held during a read of a Reader.
	ReaderMu [15]struct{}
	// ReaderStreaming is held while the stream of a Reader is used.
	ReaderStreaming [16]struct{}
	// RecordReaderMu is held during a read of a Reader.
	RecordReaderMu [15]struct{}
)

// Locks of data read from the store's own topics, and of a log's keys.
type (
	// StoreNumbering is held while a partition is added to a topic or deleted from it.
	StoreNumbering [18]struct{}
	// GroupsCommitting is held while committed offsets are changed.
	GroupsCommitting [20]struct{}
	// GroupsMu guards the committed offsets of consumer groups.
	GroupsMu [25]struct{}
	// ClusterConfigMu guards the topic configurations from a broker's metadata log.
	ClusterConfigMu [25]struct{}
	// KeyIndexMu guards the index of a log's keys.
	KeyIndexMu [25]struct{}
)

// Locks of long operations.
type (
	// MirrorMu is held while the metadata of a mirror is read or changed.
	MirrorMu [30]struct{}
	// StoreRetaining is held during a retention pass.
	StoreRetaining [30]struct{}
	// StoreMeasuring is held while the text of a log is measured in the background.
	StoreMeasuring [30]struct{}
	// PartitionHeading is held while a partition's log start offset rises, and while the log is
	// truncated.
	PartitionHeading [35]struct{}
	// PartitionCleaning is held while the cleaner works on a partition.
	PartitionCleaning [35]struct{}
	// StoreChanging is held while topics change.
	StoreChanging [40]struct{}
	// StoreRefreshing is held while the directories of a broker are listed.
	StoreRefreshing [40]struct{}
)

// Locks of a partition's log and the files of its log directory.
type (
	// PartitionReplacing is held while segments are removed from a log or replaced.
	PartitionReplacing [50]struct{}
	// PartitionMu orders appends and all other changes of a log.
	PartitionMu [55]struct{}
	// PartitionSyncing is held while a log is synced.
	PartitionSyncing [60]struct{}
	// EpochsWriting is held while the leader epoch checkpoint of a log is replaced.
	EpochsWriting [65]struct{}
	// LogDirWriting is held while the checkpoint files of a log directory are replaced.
	LogDirWriting [65]struct{}
	// LogDirReserve is held while the room that a log directory keeps for deletions is taken or used.
	LogDirReserve [67]struct{}
)

// Locks of what readers learn about a log.
type (
	// ViewMu guards the positions of a view. It is held while the start of its text is searched.
	ViewMu [70]struct{}
	// SourceMu is held while new records of a broker's log are read.
	SourceMu [72]struct{}
	// TextMeasuring is held while the text of a segment is measured.
	TextMeasuring [75]struct{}
	// TextSampling is held while some batches are decoded to estimate the length of a log's text.
	TextSampling [75]struct{}
	// PartitionPassing is held while the open transactions that readers pass are changed.
	PartitionPassing [78]struct{}
	// TransactionsMu is held while a log is read for its transactions.
	TransactionsMu [80]struct{}
	// SegmentMu guards the indexes of an active segment.
	SegmentMu [85]struct{}
)

// Locks of files and memory.
type (
	// HandleOpening is held while a file is opened or renamed.
	HandleOpening [90]struct{}
	// TopicLogMu guards the state of a TopicLog.
	TopicLogMu [90]struct{}
	// ViewCounting guards the number of readers of a view.
	ViewCounting [99]struct{}
	// TextsMu guards the texts of a log's segments.
	TextsMu [99]struct{}
	// TextSamplesMu guards what is known about the length of a log's text.
	TextSamplesMu [99]struct{}
	// SegmentTextMu guards the text index of a segment.
	SegmentTextMu [99]struct{}
	// StoreMu guards the maps by which topics and partitions are found.
	StoreMu [99]struct{}
	// BackgroundMu is held while a store starts a goroutine in the background.
	BackgroundMu [99]struct{}
	// HandleCacheMu guards the cache of open files.
	HandleCacheMu [99]struct{}
	// TransactionStateMu guards what is known about the transactions of a log.
	TransactionStateMu [99]struct{}
	// CleanedMu guards the offsets up to which the logs of a log directory are cleaned.
	CleanedMu [99]struct{}
	// RolledMu guards the logs that wait to be synced.
	RolledMu [99]struct{}
	// DamagedBatchesMu guards the damaged batches that a partition reports.
	DamagedBatchesMu [99]struct{}
	// GatheringMu guards the lines that wait to be appended as one batch.
	GatheringMu [99]struct{}
)
