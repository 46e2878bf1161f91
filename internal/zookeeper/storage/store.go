package storage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"strings"

	"gregor/internal/base/vfs"
)

// Options are the settings of a Store.
type Options struct {
	Dir           string // dataDir
	LogDir        string // dataLogDir; "": Dir
	FS            vfs.FS // the default is the operating system's file system
	PreAllocBytes int64  // the log grows in steps of this size; 0 or less: no preallocation
	Gzip          bool   // compress snapshots

	// Durable is called after each sync with the zxid of the last transaction on disk. The calls
	// come in order, from one goroutine. Failed is called once if the disk fails. Neither function
	// may block.
	Durable func(zxid int64)
	Failed  func(err error)
	Logger  *slog.Logger
}

// Store manages the snapshots and logs of one server. Call Load first, then Append and
// BeginSnapshot. The caller must call Close.
type Store struct {
	o         Options
	snapDir   string
	logDir    string
	locks     []io.Closer
	w         *writer
	last      int64    // zxid of the last loaded transaction
	found     []logEnd // where the valid transactions end in each log file that Load has read
	txnLoaded int
}

// Open creates the data and log directories if necessary, and locks them. If another process holds
// a lock, the error is a *vfs.LockedError that names the process.
func Open(o Options) (_ *Store, err error) {
	if o.FS == nil {
		o.FS = vfs.OS{}
	}
	if o.LogDir == "" {
		o.LogDir = o.Dir
	}
	if o.Durable == nil {
		o.Durable = func(int64) {}
	}
	if o.Failed == nil {
		o.Failed = func(error) {}
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	s := &Store{o: o, snapDir: filepath.Join(o.Dir, versionDir), logDir: filepath.Join(o.LogDir, versionDir)}
	defer func() {
		if err != nil {
			_ = s.unlock()
		}
	}()
	for i, dir := range []string{o.Dir, o.LogDir} {
		if i == 1 && filepath.Clean(dir) == filepath.Clean(o.Dir) {
			break
		}
		if err := makeDir(o.FS, filepath.Join(dir, versionDir)); err != nil {
			return nil, err
		}
		lock, err := o.FS.Lock(filepath.Join(dir, ".lock"))
		if err != nil {
			return nil, err
		}
		s.locks = append(s.locks, lock)
	}
	if err := s.checkDirs(); err != nil {
		return nil, err
	}
	return s, s.sweep()
}

// makeDir creates a directory and its parents, and syncs the directory entry of each. It also syncs
// the entries that already exist, because an earlier process may have been killed before it synced
// them.
func makeDir(fsys vfs.FS, dir string) error {
	if err := fsys.MkdirAll(dir); err != nil {
		return err
	}
	return vfs.SyncAbove(fsys, dir)
}

// checkDirs returns an error if a separate log directory contains snapshots, or the snapshot
// directory contains logs. Load would miss those files. The cause is that dataDir and dataLogDir
// were swapped or newly separated. ZooKeeper makes the same check.
func (s *Store) checkDirs() error {
	if s.snapDir == s.logDir {
		return nil
	}
	for _, c := range []struct{ dir, prefix, what string }{
		{s.logDir, snapshotPrefix, "the log directory %s contains snapshots"},
		{s.snapDir, logPrefix, "the snapshot directory %s contains logs"},
	} {
		files, err := list(s.o.FS, c.dir, c.prefix)
		if err != nil {
			return err
		}
		if len(files) > 0 {
			return fmt.Errorf(c.what+"; check dataDir and dataLogDir, and move the files to the right directory", c.dir)
		}
	}
	return nil
}

// sweep deletes unfinished snapshots.
func (s *Store) sweep() error {
	entries, err := s.o.FS.ReadDir(s.snapDir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), tmpPrefix+snapshotPrefix) {
			if err := s.o.FS.Remove(filepath.Join(s.snapDir, e.Name())); err != nil {
				return err
			}
		}
	}
	return nil
}

// Load passes the newest valid snapshot and all later transactions to the Loader. It returns the
// zxid of the last transaction, and the number of replayed transactions.
//
// The third result is true if the directory was empty. The server must then write a snapshot before
// its first transaction, because Apache ZooKeeper refuses logs without a snapshot.
func (s *Store) Load(ctx context.Context, load Loader) (last int64, replayed int, fresh bool, err error) {
	if err := s.syncDirs(); err != nil {
		return 0, 0, false, err
	}
	snapshots, err := list(s.o.FS, s.snapDir, snapshotPrefix)
	if err != nil {
		return 0, 0, false, err
	}
	logs, err := list(s.o.FS, s.logDir, logPrefix)
	if err != nil {
		return 0, 0, false, err
	}
	from, found, err := s.loadSnapshot(snapshots, load)
	if err != nil {
		return 0, 0, false, err
	}
	s.last = from
	for i, f := range logs {
		if i+1 < len(logs) && logs[i+1].zxid <= from {
			continue // the snapshot covers all transactions of this log
		}
		if err := s.loadLog(ctx, f.path, i+1 == len(logs), load); err != nil {
			if !found && errors.Is(err, ErrMissing) {
				err = fmt.Errorf("%w in %s, but there are logs that do not start with the first transaction; restore a snapshot: %w",
					ErrNoSnapshot, s.snapDir, err)
			}
			return 0, 0, false, err
		}
	}
	// The loaded transactions must be durable before the writer starts. Suppose that the previous
	// process was killed before it synced transaction 7, and this process read 7 from the page
	// cache and acknowledged 8 in a new file. A power failure would then leave 8 without 7.
	if err := s.syncLogs(); err != nil {
		return 0, 0, false, err
	}
	s.w = newWriter(s.o.FS, s.logDir, s.o.PreAllocBytes, s.last, s.o.Durable, s.o.Failed)
	return s.last, s.txnLoaded, !found && s.last == 0, nil
}

// loadSnapshot loads the newest valid snapshot. Even if no snapshot is valid, recovery is possible
// if the logs reach back to the first transaction.
func (s *Store) loadSnapshot(snapshots []zxidFile, load Loader) (from int64, found bool, err error) {
	var bad []error
	for i := len(snapshots) - 1; i >= 0; i-- {
		f := snapshots[i]
		load.Begin(f.zxid)
		err := readSnapshot(s.o.FS, f.path, load)
		if err == nil {
			return f.zxid, true, syncSnapshot(s.o.FS, f.path)
		}
		bad = append(bad, err)
		s.o.Logger.Warn("a snapshot is invalid; trying the previous one, which takes longer", "error", err.Error())
	}
	load.Begin(0)
	if len(bad) > 0 {
		logs, err := list(s.o.FS, s.logDir, logPrefix)
		if err != nil {
			return 0, false, err
		}
		if len(logs) == 0 || logs[0].zxid > 1 {
			return 0, false, fmt.Errorf("%w in %s, and no log starts with the first transaction; restore a snapshot from a backup: %w",
				ErrNoSnapshot, s.snapDir, errors.Join(bad...))
		}
	}
	return 0, false, nil
}

// loadLog reads one log file, and passes its transactions to the Loader. It skips those that are
// already loaded. The last flag is true for the newest file.
func (s *Store) loadLog(ctx context.Context, path string, last bool, load Loader) error {
	f, err := s.o.FS.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	size, err := f.Size()
	if err != nil {
		return err
	}
	r, err := newEntryReader(f, size)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	before := int64(0)    // the previous zxid in this file
	lastBytes := int64(0) // size of the last transaction
	for {
		txn, err := r.next()
		if errors.Is(err, errTail) {
			s.found = append(s.found, logEnd{path: path, at: r.pos, size: size, last: lastBytes})
			return s.checkTail(path, r, last, err)
		}
		if err != nil {
			return fmt.Errorf("%s at byte %d: %w", path, r.pos, err)
		}
		zxid := txnZxid(txn)
		if zxid <= before {
			return fmt.Errorf("%w: %s: transaction 0x%x follows 0x%x", ErrDamaged, path, zxid, before)
		}
		before, lastBytes = zxid, int64(len(txn))
		if zxid <= s.last {
			continue
		}
		if !follows(zxid, s.last) {
			return fmt.Errorf("%w: 0x%x follows 0x%x in %s; restore the log with the missing transactions, or a snapshot of 0x%x or later",
				ErrMissing, zxid, s.last, path, zxid-1)
		}
		if err := load.Txn(txn); err != nil {
			return fmt.Errorf("%s: transaction 0x%x: %w", path, zxid, err)
		}
		s.last = zxid
		s.txnLoaded++
		if s.txnLoaded%4096 == 0 && ctx.Err() != nil {
			return ctx.Err()
		}
	}
}

// follows reports whether a transaction may come directly after another. Each write request gets
// the next zxid, including failed ones. In an ensemble a new leader starts a new epoch, the upper
// half of the zxid, and counts from 1.
func follows(zxid, last int64) bool {
	return zxid == last+1 || zxid>>32 > last>>32 && zxid&0xffffffff == 1
}

// checkTail examines the bytes after the last readable transaction of a log file. An incomplete
// write at the end is harmless. But valid transactions after unreadable bytes may have been
// acknowledged. checkTail then returns ErrDamaged, unless a power failure explains the unreadable
// bytes.
func (s *Store) checkTail(path string, r *entryReader, last bool, why error) error {
	at, zxid, ok, err := r.findValidEntry(r.pos + 1)
	// A power failure can leave a gap only in the newest log file, because each file is synced
	// before the next one is created.
	if err == nil && ok && last {
		ok, err = s.gapIsDamage(path, r, at)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	if ok {
		return damaged(path, r.pos, strings.TrimPrefix(why.Error(), errTail.Error()+": "), at, zxid)
	}
	return nil
}

// gapIsDamage examines a gap of invalid bytes that starts at r.pos and is followed by a valid
// entry. The at argument is the position of that entry. The result is true for damage, and false
// for a torn write.
//
// A disk writes the blocks of a file in any order. So a power failure during a sync can leave a gap
// in the last batch of transactions. Nothing in that batch was acknowledged, so it can be dropped.
// A gap counts as a torn write if:
//   - it contains an unwritten sector, and
//   - no entry starts more than batchBytes after the start of the gap.
//
// Apache ZooKeeper, in contrast, ends a log at any gap.
func (s *Store) gapIsDamage(path string, r *entryReader, at int64) (damage bool, err error) {
	missing, err := r.hasUnwrittenSector(r.pos, at)
	if err != nil || !missing {
		return true, err
	}
	_, _, farther, err := r.findValidEntry(r.pos + batchBytes)
	if err == nil && !farther {
		s.o.Logger.Warn("dropped transactions that were partly written before a power failure; none of them was acknowledged",
			"file", path, "byte", r.pos)
	}
	return farther, err
}

// Append queues an encoded transaction for the log. Options.Durable is called when the transaction
// is on disk. After an error, all further calls fail.
func (s *Store) Append(zxid int64, txn []byte) error { return s.w.append(zxid, txn) }

// BeginSnapshot starts a snapshot of the znode tree as of the given zxid. The next transaction
// starts a new log file. Transactions may be appended while the snapshot is being written, so the
// snapshot may include some of their effects.
func (s *Store) BeginSnapshot(zxid int64) (*SnapshotWriter, error) {
	s.w.roll()
	return newSnapshot(s.o.FS, s.snapDir, zxid, s.o.Gzip, s.w.wait)
}

// Close writes everything that was appended, truncates the log after its last transaction, and
// unlocks the directories.
func (s *Store) Close() error {
	var err error
	if s.w != nil {
		err = s.w.close()
	}
	return errors.Join(err, s.unlock())
}

func (s *Store) unlock() error {
	var errs []error
	for _, l := range s.locks {
		errs = append(errs, l.Close())
	}
	s.locks = nil
	return errors.Join(errs...)
}

// Sizes returns the total size of the snapshot directory and of the log directory, which may be the
// same.
func (s *Store) Sizes() (snapshots, log int64) {
	snapshots = dirSize(s.o.FS, s.snapDir)
	if s.logDir == s.snapDir {
		return snapshots, snapshots
	}
	return snapshots, dirSize(s.o.FS, s.logDir)
}

func dirSize(fsys vfs.FS, dir string) (n int64) {
	entries, err := fsys.ReadDir(dir)
	if err != nil {
		return 0
	}
	for _, e := range entries {
		if info, err := e.Info(); err == nil {
			n += info.Size()
		}
	}
	return n
}
