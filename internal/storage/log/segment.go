package log

import (
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// errGone means that the segment was deleted. The reader must load the list of segments again.
var errGone = errors.New("segment deleted")

// segment is one .log file with its indexes. It contains the batches from its base offset up to the
// next segment.
//
// Appends go only to the last segment, under the log's mutex. Reading the file's content needs no
// lock: readers stop at the size field, which grows only after the bytes are in the file.
//
// The mu field guards the indexes and the file handle. It is held while an index is searched or
// first loaded, and while the file is opened.
type segment struct {
	fs       vfs.FS
	files    *OpenFiles
	dir      string
	base     int64
	interval int // index.interval.bytes, for rebuilding the index

	swapping atomic.Int32 // decides the file names while the cleaner replaces segments; see cleanSwap
	// named is true once the file's directory entry has been synced to disk.
	named atomic.Bool

	size atomic.Int64 // readers may read below this position
	// written is the size of all batches, including those that readers may not see yet. Log.mu
	// guards it.
	written int64
	trust   verifiedRanges

	verifying sync.Mutex // verifying serializes verifyTxns. It is taken before Log.mu and mu.
	// searchedBytes counts the bytes that readers have scanned for transaction markers. Readers
	// have to scan the segment until its transaction index has been verified. When the count
	// reaches a quarter of the segment's size, the index is verified in the background.
	searchedBytes atomic.Int64
	// openTxns caches the transactions that are open at the segment's base offset.
	openTxns atomic.Pointer[openTxns]
	// savedTxns is the transaction index's checksum as saved in gregor-txn-checksums, or zero.
	// Log.mu guards it.
	savedTxns    txnChecksum
	verifyQueued atomic.Bool // verifyQueued is true while a background verifyTxns is scheduled.

	inPieces sync.Mutex // inPieces serializes syncPiece and removeInPieces. It is taken before mu.

	mu sync.Mutex
	// seals is the number of times that the segment was sealed. If it changes during an fsync of
	// the indexes, they must be synced again.
	seals int32
	file  *segmentFile // nil while not open
	gone  bool
	// used is true if the segment was accessed since the last periodic check for idle segments.
	used   bool
	loaded bool // idx, tidx and MaxTs are loaded
	// swept is true if the indexes were dropped from memory. MaxTs, the segment's largest
	// timestamp, is still valid.
	swept      bool
	dirtyIndex bool // the index files are not synced
	idx        logfile.OffsetIndex
	tidx       logfile.TimeIndex
	txn        txnIndex
	lastBatch  headerSum // lastBatch caches the checksum of the last batch's header.
	recent     *recent
	indexedTo  int64 // indexedTo is the end of the last appended batch, which readers may not see yet.
	logfile.IndexProgress

	// These fields mostly concern the active segment. Log.mu guards them.
	createdMs int64
	firstTs   int64 // largest timestamp of the first append; -1 if none
	begunMs   int64 // begunMs is the time of the first append, or 0 if that was before Open.
	jitterMs  int64
	flushed   bool // sealed, and synced with its indexes
	appending bool // the segment is prepared for appends, and not sealed yet
	// hasProducers is true if a batch with a producer id was appended to the segment, or was seen
	// while the log was opened.
	hasProducers bool
	tooLong      bool  // the file may be longer than its records: it was preallocated, or truncated without a sync
	zeroedTo     int64 // end of the zeros after the records, if there are any; see zeroAhead

	// savedSuccessor is the next segment's base offset as saved in logfile.SuccessorsFile.
	// Log.structure guards it.
	savedSuccessor int64
}

// segmentFile is a reference-counted open segment file. The segment holds one reference, and so
// does each reader.
type segmentFile struct {
	vfs.File
	refs  atomic.Int32
	files *OpenFiles

	cuts atomic.Int32 // cuts counts the truncations since the file was opened.
	kept atomic.Int64 // kept is the lowest position at which the file was truncated.
}

// cut announces that the file is about to be truncated at position. Fetch responses that are still
// being sent from the file then stop at that position. It must be called before the truncation,
// because later appends reuse the space, and a response must not mix old and new records.
func (f *segmentFile) cut(position int64) {
	if f.cuts.Load() == 0 || position < f.kept.Load() {
		f.kept.Store(position)
	}
	f.cuts.Add(1)
}

func (f *segmentFile) release() {
	if f.refs.Add(-1) == 0 {
		_ = f.Close() // Durability depends on Sync, so this error does not matter.
		f.files.closed()
	}
}

func newSegment(fsys vfs.FS, files *OpenFiles, dir string, base int64, cfg *Config) *segment {
	return &segment{fs: fsys, files: files, dir: dir, base: base, interval: cfg.IndexIntervalBytes,
		IndexProgress: logfile.IndexProgress{MaxTs: logfile.TimeEntry{TimestampMs: -1}}, firstTs: -1}
}

func (s *segment) path(suffix string) string {
	path := logfile.SegmentPath(s.dir, s.base, suffix)
	switch state := s.swapping.Load(); {
	case state == swapCleaned:
		return path + logfile.CleanedSuffix
	case state == swapAll, state == swapIndexes && suffix != logfile.LogSuffix:
		return path + logfile.SwapSuffix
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

// acquireUnused opens the segment's file if necessary, and returns a new reference to it. It does
// not mark the segment as recently used, so that background work does not keep an idle segment's
// file open. The caller holds s.mu.
func (s *segment) acquireUnused() (*segmentFile, error) {
	if s.gone {
		return nil, errGone
	}
	if s.file == nil {
		f, err := s.fs.Reopen(s.path(logfile.LogSuffix))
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
	s.idx, s.tidx, s.recent = logfile.OffsetIndex{}, logfile.TimeIndex{}, nil
}

func (s *segment) closeFile() {
	if s.file != nil {
		s.file.release()
		s.file = nil
	}
}

// closeIdle closes the segment's file unless a reader still uses it. That reader would be left with
// an old handle, and only readers of the current handle are told about truncations.
func (s *segment) closeIdle() {
	if s.file != nil && s.file.refs.Load() == 1 {
		s.closeFile()
	}
}

// sweep releases the memory and the descriptor of a sealed segment that was not used since the last
// sweep.
func (s *segment) sweep() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.used || s.dirtyIndex {
		s.used = false
		return
	}
	s.closeIdle()
	if s.loaded {
		s.loaded, s.idx, s.tidx = false, logfile.OffsetIndex{}, logfile.TimeIndex{}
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

// closeIfUnused closes the file of an active segment that [segment.idle] has reported as idle. It
// does nothing if the segment has been used since.
func (s *segment) closeIfUnused() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.used {
		s.closeIdle()
	}
}

// createSegment creates the files of an active segment.
func createSegment(fsys vfs.FS, files *OpenFiles, dir string, base int64, cfg *Config, now time.Time) (*segment, error) {
	s := newSegment(fsys, files, dir, base, cfg)
	f, err := fsys.Create(s.path(logfile.LogSuffix))
	if err != nil {
		return nil, files.failed(err)
	}
	if cfg.Preallocate {
		if err := f.Truncate(int64(cfg.SegmentBytes)); err != nil {
			_ = f.Close()
			return nil, errors.Join(err, logio.RemoveFile(fsys, s.path(logfile.LogSuffix)))
		}
	}
	s.keepOpen(f)
	s.loaded, s.txn.loaded, s.txn.verified, s.used = true, true, true, true
	s.createdMs = now.UnixMilli()
	s.jitterMs = jitter(cfg)
	s.tooLong = cfg.Preallocate
	// A crash can leave a transaction index without its segment.
	err = logio.RemoveFile(fsys, s.path(logfile.TxnIndexSuffix))
	if err == nil {
		err = s.writeIndexes(false)
	}
	if err != nil {
		s.markDeletedNow()
		return nil, err
	}
	return s, nil
}

// seal finishes a segment: it adds the largest timestamp to the time index, and writes both indexes
// without syncing them.
func (s *segment) seal() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.loaded {
		return nil
	}
	s.tidx.Add(s.MaxTs.TimestampMs, s.MaxTs.Offset)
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
		for _, suffix := range [...]string{logfile.IndexSuffix, logfile.TimeIndexSuffix} {
			if err := s.syncIndex(suffix); err != nil {
				return err
			}
		}
		// mu was unlocked during each fsync above. If the segment was truncated and sealed again in
		// that time, its indexes have changed and need another sync.
		s.dirtyIndex = s.dirtyIndex && s.seals != seals
	}
	if s.gone {
		return errGone
	}
	return s.txn.sync(s.fs, s.path(logfile.TxnIndexSuffix))
}

func (s *segment) syncRecords() error {
	if logio.SyncsLater(s.fs) {
		return nil // The deferred sync of the whole disk covers this file.
	}
	s.mu.Lock()
	f, err := s.acquireUnused()
	s.mu.Unlock()
	if err != nil {
		return err
	}
	defer f.release()
	return logio.SyncOpen(f)
}

// syncIndex syncs an index file. The caller holds mu. syncIndex releases mu during the fsync, so
// that readers and retention do not wait for a busy disk.
func (s *segment) syncIndex(suffix string) error {
	if s.gone {
		return errGone
	}
	if logio.SyncsLater(s.fs) {
		return nil
	}
	return logio.UpdateFile(s.fs, s.path(suffix), func(f vfs.File) error {
		s.mu.Unlock()
		defer s.mu.Lock()
		return logio.SyncOpen(f)
	})
}

// indexBatch updates the largest timestamp and the indexes after a batch was written at a position.
func (s *segment) indexBatch(b record.Batch, size int, position int64, interval int) {
	s.mu.Lock()
	s.indexBatchLocked(b, size, position, interval)
	s.hasProducers = s.hasProducers || b.HasProducerID()
	if s.recent == nil {
		s.recent = new(recent)
	}
	s.recent.add(b, size, position, s.base)
	s.indexedTo = position + int64(size)
	s.mu.Unlock()
}

func (s *segment) indexBatchLocked(b record.Batch, size int, position int64, interval int) {
	if b.IsTransactional() {
		s.trust.transactional.Store(true)
	}
	if last, due := s.Count(b, size, s.base, interval); due {
		s.idx.Add(last, int32(position))
		s.tidx.Add(s.MaxTs.TimestampMs, s.MaxTs.Offset)
	}
}

// fits reports whether an offset fits into 31 bits relative to the base offset.
func (s *segment) fits(offset int64) bool {
	return offset-s.base >= 0 && offset-s.base <= math.MaxInt32
}

// truncate durably cuts the file at position, removes the index entries at or above offset, and
// prepares the segment for appends. Log.mu is held.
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
	// Before truncating the file, hide its tail from new readers and from fetch responses that are
	// still being sent.
	s.size.Store(min(s.size.Load(), position))
	s.indexedTo = min(s.indexedTo, position)
	f.cut(position)
	err = f.Truncate(position)
	if err == nil {
		// Sync before any new append. Otherwise a power failure could undo the truncation and keep
		// only some of the new pages, which mixes removed batches with new ones, all with valid
		// checksums.
		err = logio.SyncOpen(f)
	}
	if err != nil {
		return err
	}
	s.written, s.zeroedTo, s.flushed, s.recent = position, 0, false, nil
	s.trust.cut(position, offset)
	s.idx.TruncateTo(offset - s.base)
	s.tidx.TruncateTo(offset - s.base)
	if err := s.txn.truncateTo(s.fs, s.path(logfile.TxnIndexSuffix), s.base, offset); err != nil {
		return err
	}
	if position == 0 {
		s.createdMs, s.firstTs = now.UnixMilli(), -1
	}
	s.SinceIndex = 0
	if err := s.findMaxTimestamp(f, position); err != nil {
		return err
	}
	s.idx.Written, s.tidx.Written = 0, 0
	return s.prepareIndexes()
}

// acquireAt loads the indexes and acquires the file. It also returns the position of a batch at or
// before offset, from which the caller can scan.
func (s *segment) acquireAt(offset int64) (f *segmentFile, position int64, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.load(); err != nil {
		return nil, 0, err
	}
	f, err = s.acquireLocked()
	return f, s.idx.Lookup(offset - s.base), err
}

// headersNear passes batch headers to the callback, starting at the last index entry at or before
// the given offset. It stops when the file position reaches limit, or when the callback returns
// false. It returns the position at which it stopped.
func (s *segment) headersNear(offset, limit int64, do func(record.Batch) bool) (int64, error) {
	f, position, err := s.acquireAt(offset)
	if err != nil {
		return 0, err
	}
	defer f.release()
	return logfile.EachHeader(f, logfile.LookupChunk, position, limit, do)
}

// writtenBytes returns the size of all batches, including those that readers cannot see yet.
// Log.mu must be held.
func (s *segment) writtenBytes() int64 { return max(s.written, s.size.Load()) }
