package log

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"gregor/internal/base/turn"
	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
)

// Origin says where appended records come from, and so which checks they need.
type Origin int8

const (
	Client      Origin = iota // Batches from a client are fully validated.
	Coordinator               // Batches built in this process skip the sequence and timestamp checks.
	Replication               // Batches fetched from the leader keep their offsets.
)

// Options configure Open. Only Dir, Topic and Partition are required; package logdirs sets the
// rest.
type Options struct {
	Dir       string // the partition's directory, DIR/TOPIC-PARTITION; created if it is missing
	Topic     string
	Partition int32
	TopicID   [16]byte // TopicID, unless zero, is stored in or checked against partition.metadata.

	// Config defaults to DefaultConfig, with retention and compaction suspended.
	Config *Config
	Clock  func() time.Time // Clock defaults to time.Now.
	FS     vfs.FS           // FS defaults to the operating system's file system.
	Logger *slog.Logger     // Logger defaults to discarding all messages.

	RecoveryPoint  int64 // records below this offset are on disk
	LogStartOffset int64 // LogStartOffset is the checkpointed log start offset.
	HighWatermark  int64 // HighWatermark is the checkpointed value. Open clamps it to the log.
	CleanShutdown  bool  // the log was closed: no recovery is needed

	// CompactedTo is the log's entry in the cleaner's checkpoint, or nil if there is none.
	CompactedTo *int64
	// SameBoot is true if the machine has not lost power since the log was written. In that case,
	// an invalid batch before intact batches is damage, and Open fails. Otherwise Open truncates
	// the log at the first invalid batch after the recovery point, as Apache Kafka does, because a
	// power failure can keep later writes and lose earlier ones.
	SameBoot bool

	// PagesLost is true if a sync has failed since the log was last flushed. The kernel may have
	// marked pages as clean without writing them, so Open rewrites everything after the recovery
	// point. Pages that the kernel has already dropped are handled as after a power failure.
	PagesLost bool

	// Tiered is true if the broker has tiered storage. The log start offset may then lie below the
	// first local segment. Open accepts such an offset even if the log lacks the marker file
	// gregor-remote-part, because Apache Kafka does not write that file.
	Tiered bool

	// Later schedules the deletion of files: it must call remove after the delay, on any goroutine.
	// If Later is nil, files are deleted at once.
	Later func(delay time.Duration, remove func())

	// RecoveryThreads limits the calls of Open that read segments at once after a crash.
	RecoveryThreads turn.Limit
	// FlushThreads limits the background flushes of flush.messages that run at once.
	FlushThreads turn.Limit

	// Flusher is a callback that must schedule a call of l.FlushRolled(offset). The log invokes it
	// after each segment roll, and once before the first roll. If Flusher is nil, the next Flush
	// syncs the rolled segments.
	Flusher func(l *Log, offset int64)
	// SlowRoll is called, with the log locked, when an append with this timestamp must wait for a
	// sync before it can roll the log. It should schedule PrepareRoll for the other logs of the
	// disk. It may be nil.
	SlowRoll func(timestampMs int64)

	// Lowered must ensure that no durable checkpoint exceeds the log's recovery point, compaction
	// progress or start offset. A truncation calls it twice, with the log locked: before it changes
	// any file, for the first two offsets, and at its end, for the start offset. It may be nil.
	Lowered func(l *Log) error

	// Failed is called once, when an I/O error takes the log offline.
	Failed func(l *Log, err error)

	// Full is called each time that a write fails because the disk is full; may be nil.
	Full func(l *Log, err error)

	// Room is called before each append, and returns an error to refuse it because disk space is
	// low. It may be nil.
	Room func(bytes int, origin Origin) error

	// Damaged is called each time that damaged records are found; may be nil. It must return at
	// once.
	Damaged func(l *Log)

	// Unconfirmed is true if HighWatermark may be too low even after a clean shutdown. Records
	// above it may then be committed.
	Unconfirmed bool
	// MustExist makes Open return ErrNoLog instead of creating a missing directory.
	MustExist bool
	// MovedIn is true if the log was put into its log directory while the broker was down.
	MovedIn bool
	// HadRecords is true if the log is known to have had records. Open then returns ErrNoLog if the
	// directory contains no segment.
	HadRecords bool

	// StartCheckpointed is true if LogStartOffset comes from a checkpoint entry, even if it is 0.
	StartCheckpointed bool
	// StartFromMemory is true if LogStartOffset is the start offset that the log had when this
	// process last had it open. Open then does not compare the offset with the leader epochs.
	StartFromMemory bool
	// Foreign is true if the log directory shows no sign that gregor has used it.
	Foreign bool

	// AtStop lists the segments at the last clean stop, if they are known.
	AtStop logfile.SegmentList
	// EpochsShowStart is true if the first entry of the leader epoch checkpoint can be trusted to
	// give the log start offset, even after a crash; see recover_removed.go.
	EpochsShowStart bool

	// FoundLoss, unless nil, is called when Open finds that records were lost, before it changes
	// the files.
	FoundLoss func()
	// GotIdentity, unless nil, is called after AssignTopicID has written a new partition.metadata.
	GotIdentity func()
	// EpochsOverdue, unless nil, is called with 1 when writing leader-epoch-checkpoint has failed
	// and is postponed. It is called with -1 once the file is written.
	EpochsOverdue func(change int)

	// Watchdog monitors the log's disk. It may be nil.
	Watchdog *vfs.Watchdog
	// NoteID backs up the topic id of a new log, whose partition.metadata is not synced yet. The
	// log calls the returned function before its first append, to make the backup durable. NoteID
	// may be nil.
	NoteID func(topicID [16]byte) (sync func() error)

	// InTurn runs read-heavy work in the background, one function at a time per disk. If it is nil,
	// such work is skipped.
	InTurn func(work func(context.Context))

	// Soon runs a few syncs in the background, side by side with those of other logs. If it is nil,
	// they run at once.
	Soon func(work func())
	// CheckpointStarts, unless nil, writes log-start-offset-checkpoint. It ignores temporary
	// errors.
	CheckpointStarts func() error

	// Files, unless nil, counts the open segment files of all logs of the node.
	Files *OpenFiles
	// AnyFlushMs, unless nil, is set to true when the log gets a flush.ms setting.
	AnyFlushMs *atomic.Bool
	// Repaired, unless nil, is incremented each time a corrupt part of a segment is repaired.
	Repaired *atomic.Int64
}

// keptAllWrites reports whether every completed write of the previous process is still visible,
// because neither the power nor a sync has failed.
func (o *Options) keptAllWrites() bool { return o.SameBoot && !o.PagesLost }

// AppendInfo describes the appended records. For a duplicate batch, it describes the original
// append.
type AppendInfo struct {
	FirstOffset, LastOffset int64
	MaxTimestampMs          int64
	LogAppendTimeMs         int64 // -1 unless message.timestamp.type is LogAppendTime
	LogStartOffset          int64
	Batches                 int
	Duplicate               bool // nothing was written: the producer repeated one of its last five batches
	Pending                 bool // Pending is true if the records still wait for their flush; see Log.OnFlushed.
}
