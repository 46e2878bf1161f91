package logdirs

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/base/vfs"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

var (
	// ErrLocked means that another process uses the log directory.
	ErrLocked = errors.New("log directory in use")
	// ErrExists means that the partition already has a log on this node.
	ErrExists = errors.New("log exists")
)

// Options configure Lock and Open. An interval of 0 selects the default.
type Options struct {
	Paths     []string // log.dirs
	ClusterID string   // ClusterID is written to meta.properties. If empty, it is read from that file.
	NodeID    int32
	// ZooKeeper is true if the cluster's metadata is in ZooKeeper. In that case meta.properties has
	// version 0, as Apache Kafka 3.9 writes it.
	ZooKeeper bool
	// MetadataDir is the directory of the metadata log. If it is one of Paths, Lock creates it when
	// it is missing, so that the caller can format and use it before Open. Other missing
	// directories are created by Open.
	MetadataDir string
	// LeaveOffline has the entries of Paths that must not be used, each with the reason.
	LeaveOffline map[string]error

	// Config holds the broker's default log settings. A log uses them until its topic's settings
	// are known; see log.Config.Provisional.
	Config *log.Config
	Clock  func() time.Time
	FS     vfs.FS
	Logger *slog.Logger

	RecoveryThreads         int           // num.recovery.threads.per.data.dir; the default is 2
	ProducerCheckInterval   time.Duration // producer.id.expiration.check.interval.ms
	RetentionCheckInterval  time.Duration // log.retention.check.interval.ms
	InitialTaskDelay        time.Duration // log.initial.task.delay.ms
	CheckpointInterval      time.Duration // log.flush.offset.checkpoint.interval.ms
	StartCheckpointInterval time.Duration // log.flush.start.offset.checkpoint.interval.ms
	HighWatermarkInterval   time.Duration // replica.high.watermark.checkpoint.interval.ms
	// FlushCheckInterval is the time between checks of flush.ms
	FlushCheckInterval time.Duration
	// Cleaner returns the current settings of the log cleaner. If nil, Kafka's defaults apply.
	Cleaner func() CleanerConfig
	// MaxOpenFiles limits the open segment files. The default is half of the process's limit.
	MaxOpenFiles int64
	// Reserve returns how many bytes of each disk must stay free of clients' writes. If it is nil
	// or returns a negative value, the reserve is 1% of the disk, up to 1 GB.
	Reserve func() int64
	// Cordoned returns the paths of the directories that get new logs only on explicit request. It
	// may be nil.
	Cordoned func() []string
	// Ballast is the size of a placeholder file in each log directory, or 0 for none. When the disk
	// is full, the file is deleted to free space.
	Ballast int64

	// Scrub configures the background check of stored segments for corruption. It returns the read
	// rate for all directories together, and the time between the starts of two passes. A nil
	// function or a rate of 0 disables the check.
	Scrub func() (bytesPerSecond int64, interval time.Duration)

	// HangTimeout is log.dir.hang.timeout.ms. If it is 0, no disk ever counts as hung. The
	// [vfs.Watchdog] probes the disk through WatchdogFS, or through FS if WatchdogFS is nil.
	HangTimeout time.Duration
	WatchdogFS  vfs.FS
	// HangChanged is called on its own goroutine when a disk has begun or ceased to hang.
	HangChanged func(hung bool)

	// Tiered is true if the broker has tiered storage; see log.Options.Tiered.
	Tiered bool

	// Stepped disables the background goroutines, so that a simulation can run their work by
	// calling Step.
	Stepped bool

	// Offline is called once for each directory that fails, on its own goroutine. It is called only
	// if Open succeeds, so it may safely block until Open has returned.
	Offline func(d Dir, err error)

	// LogFailed is called on its own goroutine when a single log fails but its log directory stays
	// online. [Dirs.Reopen] can then try to recover the log.
	LogFailed func(topic string, partition int32, err error)
}

// Dir describes one log directory.
type Dir struct {
	Path        string
	ID          [16]byte // directory.id of meta.properties
	Err         error    // Err is the reason why the directory is offline, or nil.
	Hung        bool     // Hung is true while the disk does not respond.
	Free, Total int64    // Free and Total are the bytes of the file system, or -1 if unknown.
	Logs        int
	Cordoned    bool // Cordoned is true if the directory gets new logs only on explicit request.
}

// Dirs holds the log directories of one node, their logs and the background work. It is safe for
// concurrent use. Open returns it; the caller must call Close.
type Dirs struct {
	o           Options
	fs          vfs.FS
	slog        *slog.Logger
	dirs        []*logDir
	clusterID   string
	brokerEpoch atomic.Int64
	last        lastRun
	files       log.OpenFiles
	loadConfig  *log.Config // the settings of a loaded log until its topic's settings are known

	moving nameLocks // held to create, open, rename or delete the directory of a log

	mu   sync.Mutex // mu guards the maps. It must not be held while waiting for a log in use.
	logs map[ident.TopicPartition]placed
	// futures holds the future logs of replicas that are moving to another log directory.
	futures map[ident.TopicPartition]placed
	broken  map[ident.TopicPartition]brokenLog
	making  map[ident.TopicPartition]*logDir // making holds the logs that are being created.
	planned map[ident.TopicPartition]*logDir // planned holds the directories that Plan has chosen for new logs.
	notOpen notOpen

	damaged        map[*log.Log]struct{} // damaged holds the logs that have reported damage. mu guards it.
	repairedRanges atomic.Int64

	refusals health.Recent // writes that a full disk has refused
	failures health.Recent // failures holds recent failures of background file operations.

	// metadataClosed signals that the metadata log is closed. Its directory stays locked until
	// then.
	metadataClosed <-chan struct{}

	stopWatchdogs func()
	background    background
	cleaner       cleanerPool
	scrubbing     scrubState
}

// notOpen tracks the logs that are neither open nor broken. Dirs.mu guards the maps.
type notOpen struct {
	// copies holds the logs of partitions that were found in several directories.
	copies map[ident.TopicPartition][]brokenLog
	// missing holds the logs that had records and have disappeared.
	missing map[ident.TopicPartition]brokenLog
	// strays holds the stray logs that can be restored. A stray log is kept on disk, but not
	// served.
	strays map[ident.TopicIDPartition][]strayLog

	dirMissing atomic.Bool           // dirMissing is true if a whole log directory may have been lost.
	trash      atomic.Pointer[Trash] // trash is nil until SetTrash is called.
}

// placed is an open log together with its log directory. The zero value means that there is no log.
type placed struct {
	l   *log.Log
	dir *logDir
	*logState
}

// logState is what the background work remembers about an open log.
type logState struct {
	// checkpointed holds the log's entries in the checkpoint files. logDir.checkpoints guards it.
	checkpointed logfile.Offsets
	// compacting is true while a thread of the cleaner works on the log.
	compacting atomic.Bool
	// cleanFailure is nil unless the last compaction failed.
	cleanFailure atomic.Pointer[cleanFailure]
}

func (d *logDir) place(l *log.Log) placed { return placed{l, d, &logState{checkpointed: noOffsets}} }

// brokenLog describes a log that is not open, with everything needed to open it later.
type brokenLog struct {
	path    string
	dir     *logDir
	err     error
	offsets logfile.Offsets // offsets are the log's checkpoint entries, which must be preserved.
	clean   bool            // clean is true if the log was closed by a clean shutdown.
	// offsetsFromMemory is true if the offsets were taken from the open log, and not from a file.
	offsetsFromMemory bool
	// writtenByThisProcess is true if this process was the last to write the log. In that case no
	// power failure can have happened since.
	writtenByThisProcess bool
	atStop               logfile.SegmentList // atStop lists the segments at the last clean stop, if known.
	minEnd               int64               // minEnd is the committed offset that the reopened log must reach.

	// wantedID is the topic id according to the cluster metadata, or zero until that is known.
	wantedID [16]byte
}

// errNotOpened is the value of [brokenLog.err] before the first attempt to open the log.
var errNotOpened = errors.New("the log has not been opened yet")

// noOffsets are the offsets of a log that has no entry in any checkpoint.
var noOffsets = logfile.Offsets{-1, -1, -1, -1}

// logDir is one log directory.
type logDir struct {
	path     string
	id       [16]byte
	lock     vfs.Lock
	meta     *logfile.MetaProperties // meta is meta.properties as found at startup, or nil if there was none.
	sameBoot bool                    // sameBoot is true if the logs were already recovered since the last reboot.

	dirHistory

	aside    asideReview
	work     dirWork
	watchdog *vfs.Watchdog

	pagesLost    bool        // pagesLost is true if the disk failed in the last run; see log.Options.PagesLost.
	notSynced    atomic.Bool // a log could not be synced after the recovery
	bootRecorded atomic.Bool // the lock file has the current boot id

	err atomic.Pointer[error]

	dirSpace

	planned int // planned counts the new logs that Plan has assigned here. Dirs.mu guards it.
	logs    int // logs counts the logs that are open, broken or being created. Dirs.mu guards it.

	fs   vfs.FS          // fs is the file system that the logs in this directory use.
	late *logio.LateSync // replaces many fsyncs with one sync of the whole disk; nil if unsupported

	// These share the writes of all checkpoints, of all even if unchanged, of the cleaner's, and of
	// the log starts'.
	allWrites, rewrites, cleanerWrites, startWrites sharedWrite

	// checkpoints guards the field below, and [logState.checkpointed] of each log in this
	// directory.
	checkpoints sync.Mutex
	// written is the number of entries last written to each checkpoint file, or -1 if unknown.
	written [logfile.CheckpointKinds]int

	bounds checkpointBounds

	callbacks     log.Options // callbacks caches the result of Dirs.callbacksOf.
	callbacksOnce sync.Once
}

// pathOf returns the path of a partition's directory.
func (d *logDir) pathOf(key ident.TopicPartition) string {
	return filepath.Join(d.path, key.String())
}

func (d *logDir) offline() error {
	if err := d.err.Load(); err != nil {
		return *err
	}
	return nil
}

// ClusterID returns the cluster id from meta.properties, or from the options at the first start.
func (d *Dirs) ClusterID() string { return d.clusterID }

// Dirs lists all directories, including offline ones.
func (d *Dirs) Dirs() []Dir {
	list := make([]Dir, 0, len(d.dirs))
	for _, dir := range d.dirs {
		list = append(list, d.describe(dir))
	}
	return list
}

// Offline lists the ids of failed directories. The id is zero for a directory that could not be
// read at startup.
func (d *Dirs) Offline() [][16]byte {
	return d.idsWhere(func(dir *logDir) bool { return dir.offline() != nil })
}

// Cordoned lists the ids of the directories that get no new logs.
func (d *Dirs) Cordoned() [][16]byte { return d.idsWhere(d.isCordoned) }

func (d *Dirs) isCordoned(dir *logDir) bool {
	return d.o.Cordoned != nil && slices.Contains(d.o.Cordoned(), dir.path)
}

func (d *Dirs) describe(dir *logDir) Dir {
	out := Dir{Path: dir.path, ID: dir.id, Err: dir.offline(), Free: -1, Total: -1, Cordoned: d.isCordoned(dir)}
	d.mu.Lock()
	out.Logs = dir.logs
	d.mu.Unlock()
	out.Hung = dir.watchdog.Hung()
	if out.Err == nil {
		out.Free, out.Total = d.spaceOf(dir)
	}
	return out
}

// Get returns a partition's log, or nil if the log does not exist or is not open (see [Dirs.Broken]
// and [Dirs.Select]). If the log's directory has failed, Get still returns the log, but its methods
// return ErrDirOffline.
func (d *Dirs) Get(topic string, partition int32) *log.Log {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.logs[ident.TopicPartition{Topic: topic, Partition: partition}].l
}

// Broken returns the error of a partition's log that could not be opened, or that has failed on a
// log directory that is still online. For any other partition it returns nil.
func (d *Dirs) Broken(topic string, partition int32) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	key := ident.TopicPartition{Topic: topic, Partition: partition}
	if p := d.logs[key]; p.l != nil && p.dir.offline() == nil {
		return p.l.Err()
	}
	return d.broken[key].err
}

// All yields the open logs, in no particular order.
func (d *Dirs) All() iter.Seq[*log.Log] {
	return func(yield func(*log.Log) bool) {
		for _, p := range d.current() {
			if !yield(p.l) {
				return
			}
		}
	}
}

// current returns the open logs of all directories, excluding future logs.
func (d *Dirs) current() []placed {
	d.mu.Lock()
	defer d.mu.Unlock()
	list := slices.Collect(maps.Values(d.logs))
	if d.o.Stepped {
		sortPlaced(list)
	}
	return list
}

// list returns the open logs of dir, including future logs. If dir is nil, it returns the logs of
// all directories.
func (d *Dirs) list(dir *logDir) []placed {
	d.mu.Lock()
	defer d.mu.Unlock()
	list := make([]placed, 0, len(d.logs))
	for _, logs := range []map[ident.TopicPartition]placed{d.logs, d.futures} {
		for _, p := range logs {
			if dir == nil || p.dir == dir {
				list = append(list, p)
			}
		}
	}
	if d.o.Stepped {
		sortPlaced(list)
	}
	return list
}

func sortPlaced(list []placed) {
	slices.SortFunc(list, func(a, b placed) int { return strings.Compare(a.l.Dir(), b.l.Dir()) })
}

// DirOf returns the id of the directory that holds a log; zero if the log is not in these
// directories.
func (d *Dirs) DirOf(l *log.Log) [16]byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	key := l.Name()
	for _, p := range []placed{d.logs[key], d.futures[key]} {
		if p.l == l {
			return p.dir.id
		}
	}
	return [16]byte{}
}

// Create creates a log in the log directory with the id dir. If dir is zero, it uses the directory
// that an earlier call of Plan has chosen, or else the usable directory with the fewest logs. The
// log is not durable before its first flush.
//
// The possible errors include:
//   - ErrExists and ErrNoSpace
//   - ErrDirOffline, if the requested directory or all directories are offline
//   - the reason why an existing log of the partition cannot be opened
func (d *Dirs) Create(topic string, id [16]byte, partition int32, dir [16]byte, c *log.Config) (*log.Log, error) {
	key := ident.TopicPartition{Topic: topic, Partition: partition}
	defer d.moving.lock(key)()
	place, err := d.reserve(key, dir)
	if err != nil {
		return nil, err
	}
	l, err := d.make(place, key, id, c)
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.making, key)
	if err != nil {
		place.logs--
		return nil, err
	}
	d.logs[key] = place.place(l)
	return l, nil
}

// reserve chooses the directory for a new log. It records the partition in d.making, so that a
// concurrent attempt to create the log fails with ErrExists.
func (d *Dirs) reserve(key ident.TopicPartition, dir [16]byte) (*logDir, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	_, found := d.logs[key]
	if _, making := d.making[key]; found || making {
		return nil, fmt.Errorf("%w: %s", ErrExists, key.String())
	}
	if broken, is := d.broken[key]; is {
		return nil, broken.err
	}
	if copies := d.notOpen.copies[key]; len(copies) > 0 {
		return nil, copies[0].err
	}
	place, err := d.choose(cmp.Or(dir, d.takePlan(key)))
	if err == nil {
		err = d.checkCaseOfUnopened(place, key)
	}
	if err == nil {
		d.making[key] = place
		place.logs++
	}
	return place, err
}

// make creates a log. If its directory already exists and belongs to the same topic, make opens
// that log instead.
func (d *Dirs) make(place *logDir, key ident.TopicPartition, id [16]byte, c *log.Config) (*log.Log, error) {
	if err := d.forgetMissing(key); err != nil {
		return nil, err
	}
	var err error
	if id == [16]byte{} {
		err = d.checkCase(place, key)
	} else {
		err = d.clearLeftover(place, key, id)
	}
	if err != nil {
		return nil, d.handleError(place, err)
	}
	l, err := d.makeIn(place, place.pathOf(key), key, id, c)
	if err == nil {
		place.run.add(l.Dir())
	}
	return l, err
}

func (d *Dirs) makeIn(place *logDir, path string, key ident.TopicPartition, id [16]byte, c *log.Config) (*log.Log, error) {
	_, err := d.fs.Stat(path)
	fresh := logio.IsNotExist(err)
	l, err := log.Open(d.options(place, path, key, id, c))
	if err != nil && fresh {
		d.discardUnfinished(place, key, path)
	}
	return l, d.handleError(place, err)
}
