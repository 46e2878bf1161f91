package log

import (
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/record"
)

const (
	scanChunk = 64 << 10 // for reading a whole file
	lookChunk = 4 << 10  // for finding a place that the index says is near
)

// errGone: the segment was deleted. The reader must load the list of segments again.
var errGone = errors.New("segment deleted")

// segment is one .log file with its indexes: the batches from base up to the next segment.
//
// Appends go only to the last segment, under the log's mutex. Readers use size, which grows after the bytes are in the file,
// and need no lock for the file's content. mu guards the indexes and the open file. It is held for a search in memory, and for
// the first read of an index or the opening of the file.
type segment struct {
	fs       vfs.FS
	files    *openFiles
	dir      string
	base     int64
	interval int // index.interval.bytes, for rebuilding the index

	swapping atomic.Int32 // decides the file names while the cleaner replaces segments; see cleanSwap
	named    atomic.Bool  // see syncFirstName

	size    atomic.Int64 // readers may read below this position
	written int64        // in the file; the log's mutex guards it
	trust   verifiedRanges

	verifying     sync.Mutex               // see verifyTxns; taken before the others
	searchedBytes atomic.Int64             // see verifyTxnsIfWorthwhile
	verifyQueued  atomic.Bool              // the same
	openTxns      atomic.Pointer[openTxns] // nil until a reader needs it
	savedTxns     txnChecksum              // its entry in the file of checksums, or zero; the log's mutex guards it

	inPieces sync.Mutex // see removeInPieces; taken before mu

	mu         sync.Mutex
	file       *segmentFile // nil while not open
	gone       bool
	used       bool  // since the last sweep
	loaded     bool  // idx, tidx and maxTs are loaded
	swept      bool  // the indexes were released, but maxTs is still right
	dirtyIndex bool  // the index files are not synced
	seals      int32 // how often it was sealed
	idx        offsetIndex
	tidx       timeIndex
	txn        txnIndex
	lastBatch  headerSum // see lastBatchSum
	recent     *recent
	indexProgress

	// For the active segment, under the log's mutex.
	createdMs int64
	firstTs   int64 // largest timestamp of the first append; -1 if none
	begunMs   int64 // the clock at the first append; 0 if an earlier process has made that
	jitterMs  int64
	flushed   bool  // sealed, and synced with its indexes
	appending bool  // see beginAppends; until it is sealed
	producers bool  // a batch that was appended, or read by the start, has a producer id
	tooLong   bool  // the file may be longer than its records: it was preallocated, or truncated without a sync
	zeroedTo  int64 // end of the zeros after the records, if there are any; see zeroAhead

	savedSuccessor int64 // what the file of successors says; guarded by Log.structure
}

// segmentFile is an open segment file. The segment and each slice of it hold a reference.
type segmentFile struct {
	vfs.File
	refs  atomic.Int32
	files *openFiles

	cuts atomic.Int32 // truncations since it was opened
	kept atomic.Int64 // bytes below this position survived all of them
}

// cut is called before a truncation. Slices from before end there: later appends overwrite the rest, and a response must not
// mix old and new records.
func (f *segmentFile) cut(position int64) {
	if f.cuts.Load() == 0 || position < f.kept.Load() {
		f.kept.Store(position)
	}
	f.cuts.Add(1)
}

func (f *segmentFile) release() {
	if f.refs.Add(-1) == 0 {
		f.Close()
		f.files.closed()
	}
}

func newSegment(fsys vfs.FS, files *openFiles, dir string, base int64, cfg *Config) *segment {
	return &segment{fs: fsys, files: files, dir: dir, base: base, interval: cfg.IndexIntervalBytes,
		indexProgress: indexProgress{maxTs: timeEntry{timestampMs: -1}}, firstTs: -1}
}

func (s *segment) path(suffix string) string {
	path := segmentPath(s.dir, s.base, suffix)
	switch state := s.swapping.Load(); {
	case state == swapCleaned:
		return path + cleanedSuffix
	case state == swapAll, state == swapIndexes && suffix != logSuffix:
		return path + swapSuffix
	}
	return path
}

// acquire opens the file if necessary, and takes a reference.
func (s *segment) acquire() (*segmentFile, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.acquireLocked()
}

func (s *segment) acquireLocked() (*segmentFile, error) {
	s.used = true
	return s.acquireUnused()
}

// acquireUnused is acquire for background work, which does not count as use.
func (s *segment) acquireUnused() (*segmentFile, error) {
	if s.gone {
		return nil, errGone
	}
	if s.file == nil {
		f, err := s.fs.Reopen(s.path(logSuffix))
		if err != nil {
			return nil, s.files.failed(err)
		}
		s.keepOpen(f)
	}
	s.file.refs.Add(1)
	return s.file, nil
}

func (s *segment) keepOpen(f vfs.File) {
	s.file = &segmentFile{File: f, files: s.files}
	s.file.refs.Store(1)
	s.files.opened()
}

// retire closes the segment for new readers. Current readers keep the file.
func (s *segment) retire() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.gone = true
	s.closeFile()
	s.idx, s.tidx, s.recent = offsetIndex{}, timeIndex{}, nil
}

func (s *segment) closeFile() {
	if s.file != nil {
		s.file.release()
		s.file = nil
	}
}

// closeIdle closes the file unless a slice uses it: the slice would keep the file open, and must learn of truncations.
func (s *segment) closeIdle() {
	if s.file != nil && s.file.refs.Load() == 1 {
		s.closeFile()
	}
}

// sweep releases the memory and the descriptor of a sealed segment that was not used since the last sweep.
func (s *segment) sweep() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.used || s.dirtyIndex {
		s.used = false
		return
	}
	s.closeIdle()
	if s.loaded {
		s.loaded, s.idx, s.tidx = false, offsetIndex{}, timeIndex{}
		s.swept = !s.trust.holes
	}
	s.forgetChecked()
	s.txn.unload()
	s.openTxns.Store(nil)
}

// idle reports whether the file of an active segment is open but was not used since the last call.
func (s *segment) idle() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	idle := !s.used && s.file != nil
	s.used = false
	return idle
}

// rest closes the file of an active segment, unless it was used after the call of idle.
func (s *segment) rest() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.used {
		s.closeIdle()
	}
}

// createSegment creates the files of an active segment.
func createSegment(fsys vfs.FS, files *openFiles, dir string, base int64, cfg *Config, now time.Time) (*segment, error) {
	s := newSegment(fsys, files, dir, base, cfg)
	f, err := fsys.Create(s.path(logSuffix))
	if err != nil {
		return nil, files.failed(err)
	}
	if cfg.Preallocate {
		if err := f.Truncate(int64(cfg.SegmentBytes)); err != nil {
			f.Close()
			return nil, errors.Join(err, removeFile(fsys, s.path(logSuffix)))
		}
	}
	s.keepOpen(f)
	s.loaded, s.txn.loaded, s.txn.verified, s.used = true, true, true, true
	s.createdMs = now.UnixMilli()
	s.tooLong = cfg.Preallocate
	// A crash can leave a transaction index without its segment.
	err = removeFile(fsys, s.path(txnIndexSuffix))
	if err == nil {
		err = s.writeIndexes(false)
	}
	if err != nil {
		s.retire()
		for _, suffix := range [...]string{logSuffix, indexSuffix, timeIndexSuffix} {
			removeFile(fsys, s.path(suffix))
		}
		return nil, err
	}
	return s, nil
}

// seal ends the appends: it adds the largest timestamp to the time index, and writes both indexes. sync makes them durable.
func (s *segment) seal() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.loaded {
		return nil
	}
	s.tidx.add(s.maxTs.timestampMs, s.maxTs.offset)
	s.seals++
	s.dirtyIndex, s.appending, s.recent = true, false, nil
	return s.writeIndexes(false)
}

// sync syncs the file, and for a sealed segment the indexes.
func (s *segment) sync(sealed bool) error {
	if err := s.syncRecords(); err != nil || !sealed {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.dirtyIndex {
		seals := s.seals
		for _, suffix := range [...]string{indexSuffix, timeIndexSuffix} {
			if err := s.syncIndex(suffix); err != nil {
				return err
			}
		}
		s.dirtyIndex = s.dirtyIndex && s.seals != seals
	}
	if s.gone {
		return errGone
	}
	return s.txn.sync(s.fs, s.path(txnIndexSuffix))
}

func (s *segment) syncRecords() error {
	if syncsLater(s.fs) {
		return nil // without opening the file
	}
	s.mu.Lock()
	f, err := s.acquireUnused()
	s.mu.Unlock()
	if err != nil {
		return err
	}
	defer f.release()
	return syncOpen(f)
}

// syncIndex syncs an index file. mu is held, except during the fsync: on a busy disk readers and retention would wait for long.
func (s *segment) syncIndex(suffix string) error {
	if s.gone {
		return errGone
	}
	if syncsLater(s.fs) {
		return nil
	}
	return updateFile(s.fs, s.path(suffix), func(f vfs.File) error {
		s.mu.Unlock()
		defer s.mu.Lock()
		return syncOpen(f)
	})
}

// note updates the largest timestamp and the indexes after a batch was written at a position.
func (s *segment) note(b record.Batch, size int, position int64, interval int) {
	s.mu.Lock()
	s.noteLocked(b, size, position, interval)
	s.producers = s.producers || b.HasProducerID()
	if s.recent == nil {
		s.recent = new(recent)
	}
	s.recent.add(b, size, position, s.base)
	s.mu.Unlock()
}

func (s *segment) noteLocked(b record.Batch, size int, position int64, interval int) {
	if b.IsTransactional() {
		s.trust.transactional.Store(true)
	}
	if last, due := s.count(b, size, s.base, interval); due {
		s.idx.add(last, int32(position))
		s.tidx.add(s.maxTs.timestampMs, s.maxTs.offset)
	}
}

// fits reports whether an offset fits into 31 bits relative to the base offset.
func (s *segment) fits(offset int64) bool {
	return offset-s.base >= 0 && offset-s.base <= math.MaxInt32
}

// truncate truncates the file at the position of the batch that holds an offset, and the indexes too. The segment becomes the
// active one. The log's mutex is held.
func (s *segment) truncate(position, offset int64, now time.Time) error {
	f, err := s.acquire()
	if err != nil {
		return err
	}
	defer f.release()
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.load(); err != nil {
		return err
	}
	s.useSavedChecksum()
	s.lastBatch = headerSum{}
	s.savedSuccessor = 0
	s.size.Store(min(s.size.Load(), position))
	f.cut(position)
	err = f.Truncate(position)
	if err == nil {
		// Without a sync, a power failure could bring the old records back before new ones.
		err = syncOpen(f)
	}
	if err != nil {
		return err
	}
	s.written, s.zeroedTo, s.flushed, s.recent = position, 0, false, nil
	s.trust.cut(position, offset)
	s.idx.truncateTo(offset - s.base)
	s.tidx.truncateTo(offset - s.base)
	if err := s.txn.truncateTo(s.fs, s.path(txnIndexSuffix), s.base, offset); err != nil {
		return err
	}
	if position == 0 {
		s.createdMs, s.firstTs = now.UnixMilli(), -1
	}
	s.sinceIndex = 0
	if err := s.findMaxTimestamp(f, position); err != nil {
		return err
	}
	s.idx.written, s.tidx.written = 0, 0
	return s.prepareIndexes()
}
