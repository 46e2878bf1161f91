package log

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
)

// Origin says where appended records come from, and so which checks they need.
type Origin int8

const (
	Client      Origin = iota // needs all checks
	Coordinator               // from this process: sequence numbers and timestamps are not checked
	Replication               // from the leader: offsets stay as they are
)

// Options are the options of Open.
type Options struct {
	Dir       string // the partition's directory, DIR/TOPIC-PARTITION; created if it is missing
	Topic     string
	Partition int32
	TopicID   [16]byte // zero if unknown; else kept in partition.metadata and compared with it

	Config *Config          // nil: DefaultConfig, provisional
	Clock  func() time.Time // nil: time.Now
	FS     vfs.FS           // nil: the operating system's
	Logger *slog.Logger     // nil: none

	RecoveryPoint  int64 // records below this offset are on disk
	LogStartOffset int64 // from the checkpoint; records below it are not served
	HighWatermark  int64 // from the checkpoint; limited to the range from log start to log end
	CleanShutdown  bool  // the log was closed: no recovery is needed

	// CompactedTo is the log's entry in the cleaner's checkpoint, or nil if there is none.
	CompactedTo *int64
	// SameBoot says that the machine has not lost power since the log was written. Then a damaged batch before the end of the
	// log cannot come from the crash, and the log is not opened. Otherwise the log is truncated at the first damaged batch
	// after the recovery point, as in Apache Kafka: after a power failure, later writes may be on disk without earlier ones.
	SameBoot bool

	// PagesLost says that a sync has failed since the log was flushed last. The system may have marked pages as clean that are
	// not on disk, so everything after the recovery point is written again. Pages that the system has dropped from memory are
	// handled as after a power failure.
	PagesLost bool

	// Tiered says that the broker has tiered storage. Then a log may start below its first segment although its directory does not
	// say so, as in the directories of Apache Kafka.
	Tiered bool

	ProducerExpirationMs int64 // producer.id.expiration.ms; 0: a day

	// Later runs remove after the delay, on any goroutine; nil: at once. It is used to delete files.
	Later func(delay time.Duration, remove func())

	// Flusher is called when segments below an offset were rolled and should be flushed soon; nil: the next Flush syncs them.
	// The offset onlyNames says that the first roll is near.
	Flusher func(l *Log, offset int64)

	// Lowered writes the checkpoint of the recovery point before a truncation below it; nil: there is no checkpoint. The log is
	// locked during the call.
	Lowered func(l *Log) error

	// Failed is called once, when an I/O error takes the log offline.
	Failed func(l *Log, err error)

	// Full is called each time that a write fails because the disk is full; may be nil.
	Full func(l *Log, err error)

	// Room returns an error if so many bytes of an origin must be refused, though the disk may not be full; nil:
	// never.
	Room func(bytes int, origin Origin) error

	// Damaged is called each time that damaged records are found; may be nil. It must return at once.
	Damaged func(l *Log)

	Unconfirmed bool // the high watermark is not to be trusted although the log was closed
	MustExist   bool // Open returns errNoLog if the directory is missing
	MovedIn     bool // see Log.MovedIn
	HadRecords  bool // Open returns errNoLog if there are no segments

	StartCheckpointed bool // the checkpoint has a line for LogStartOffset, even if that is 0
	Foreign           bool // this program has never used the log directory

	AtStop          logfile.SegmentList // the segments at the last stop, if they are known
	EpochsShowStart bool                // also after a crash, see recover_removed.go

	FoundLoss     func()           // see dirHistory.noteChanged; may be nil
	GotIdentity   func()           // it has a new partition.metadata, see logIdentity; may be nil
	EpochsOverdue func(change int) // see Dirs.countOverdueEpochs; may be nil

	Watchdog *vfs.Watchdog // may be nil
	// NoteID is called for a log that was never flushed. The log calls sync before its first append,
	// to make its topic id durable. NoteID may be nil.
	NoteID func(topicID [16]byte) (sync func() error)

	InTurn func(work func(context.Context)) // see background.inTurn; nil: there is no background

	Files      *OpenFiles    // of all logs of a node; nil: not counted
	AnyFlushMs *atomic.Bool  // the same; set when a log gets a flush.ms
	Repaired   *atomic.Int64 // the same, for damaged ranges
}

// keptAllWrites reports whether damage cannot come from a crash.
func (o *Options) keptAllWrites() bool { return o.SameBoot && !o.PagesLost }

// AppendInfo describes the appended records, or for a duplicate the ones of the first time.
type AppendInfo struct {
	FirstOffset, LastOffset int64
	MaxTimestampMs          int64
	LogAppendTimeMs         int64 // -1 unless message.timestamp.type is LogAppendTime
	LogStartOffset          int64
	Batches                 int
	Duplicate               bool // nothing was written: the producer repeated one of its last five batches
	Pending                 bool // not yet on disk: see Log.OnFlushed
}
