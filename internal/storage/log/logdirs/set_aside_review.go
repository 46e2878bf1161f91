package logdirs

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"sync/atomic"

	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// Data that may be the last copy of acknowledged records is not deleted, but set aside in a
// separate directory. A periodic cleanup pass removes it when the metadata shows that the records
// are no longer wanted, or that other brokers have them. Lack of space is no reason to remove it,
// unless it belongs to a deleted topic in the trash; see trash.go.

// AsideRule applies to partition data that was moved aside instead of being deleted. It states when
// the cluster metadata allows this data to be removed. The zero value keeps everything.
type AsideRule struct {
	Deleted bool // the topic was deleted

	Expires     bool // the topic deletes its records after RetentionMs
	RetentionMs int64

	// MovedFrom and MovedTo apply to a stray log, which is left on a broker that no longer hosts
	// the replica. If the leader epoch of the log's last record is in [MovedFrom, MovedTo), other
	// brokers have all of the log's committed records.
	MovedFrom, MovedTo int32
	// Copies verifies that the partition's uploaded segments exist in the remote store. Set-aside
	// data may be removed only after this check, because the other brokers have no local copy of
	// the older records. Copies is nil without tiered storage.
	Copies RemoteCopies
}

// AsideRules is a function that returns the current AsideRule for a partition. It may be called on
// any goroutine, and must not block.
type AsideRules func(topicID [16]byte, partition int32) AsideRule

// asideReview is the state of the periodic cleanup of set-aside data in one log directory.
type asideReview struct {
	rules atomic.Pointer[AsideRules]
	// requests counts the pending requests for a cleanup pass. The caller that raises it from 0
	// starts the goroutine.
	requests atomic.Int64
	// known caches, by path, what earlier cleanup passes have read from each set-aside directory.
	// Only the running pass uses it.
	known map[string]*asideRecords
	// awaited collects the set-aside directories that may be removed only after a check that their
	// uploaded segments exist in the remote store. Only the running cleanup pass uses it.
	awaited []awaitedCopies
	// doomed collects the directories that the running cleanup pass has renamed for removal.
	doomed []string
	// checking is true while the goroutine of checkCopies runs.
	checking atomic.Bool
}

// asideRecords caches facts about a partition directory that was moved aside instead of being
// deleted, so that later cleanup passes need not read the directory again.
type asideRecords struct {
	summary  *logfile.Summary
	newestMs int64 // newestMs is a lower bound on the largest timestamp.

	copiesSeen atomic.Bool
}

// ReviewSetAside starts a cleanup of the log data that was moved aside instead of being deleted.
// The rules decide which data may be removed. The cleanup runs in the background, now and at each
// retention check.
func (d *Dirs) ReviewSetAside(rules AsideRules) {
	for _, dir := range d.dirs {
		dir.aside.rules.Store(&rules)
		d.reviewSoon(dir)
	}
}

func (d *Dirs) reviewSoon(dir *logDir) {
	if dir.aside.rules.Load() == nil || dir.aside.requests.Add(1) > 1 {
		return
	}
	d.background.runIn(dir, func() {
		for served := int64(1); served > 0; served = dir.aside.requests.Add(-served) {
			d.review(dir)
		}
	})
}

func (d *Dirs) review(dir *logDir) {
	if dir.offline() != nil {
		return
	}
	// Ignore the error. If the disk has failed, the next write to it will detect that.
	paths, _ := logfile.SetAsidePaths(d.fs, dir.path)
	known := make(map[string]*asideRecords, len(paths))
	for _, path := range paths {
		if d.background.ctx.Err() != nil {
			return
		}
		known[path] = dir.aside.known[path]
		if known[path] == nil {
			known[path] = &asideRecords{}
		}
		err := d.reviewOne(dir, path, known[path])
		// A missing directory is no failure: it has just been restored, or the operator has removed
		// it.
		if err != nil && !logio.IsNotExist(err) && !errors.Is(err, logfile.ErrNotFound) {
			d.noteFailure(dir.path, err)
		}
	}
	dir.aside.known = known
	d.removeDoomed(dir)
	d.checkCopies(dir, dir.aside.awaited)
	dir.aside.awaited = nil
}

func (d *Dirs) reviewOne(dir *logDir, path string, known *asideRecords) error {
	id, err := logfile.ReadTopicID(d.fs, path)
	if err != nil || id == [16]byte{} {
		return err
	}
	note, err := logfile.ReadAsideNote(d.fs, path)
	if err != nil {
		return err
	}
	if l := d.Get(note.Topic, note.Partition); l != nil && !l.Maintenance().AwaitTruncation() {
		return nil
	}
	rules := *dir.aside.rules.Load()
	rule := rules(id, note.Partition)
	isReplaced, err := d.isReplaced(path, note, rule, known)
	if err != nil {
		return err
	}
	if isReplaced && rule.Copies != nil && !known.copiesSeen.Load() {
		dir.aside.awaited = append(dir.aside.awaited, awaitedCopies{
			ident.TopicIDPartition{TopicID: id, Partition: note.Partition}, rule.Copies, known,
		})
		isReplaced = false
	}
	why, err := d.removalReason(path, isReplaced, rule, known)
	// The cluster metadata may have changed while the records were read. Remove the directory only
	// if the same rule still applies to it.
	if err != nil || why == "" || rules(id, note.Partition) != rule {
		return err
	}
	doomed, err := logfile.RenameSetAside(d.fs, dir.path, filepath.Base(path))
	if err != nil {
		return err
	}
	d.forgetStray(ident.TopicIDPartition{TopicID: id, Partition: note.Partition}, path)
	d.slog.Info("removing set-aside data", "topic", note.Topic, "partition", note.Partition, "dir", path, "reason", why)
	dir.aside.doomed = append(dir.aside.doomed, doomed)
	return nil
}

// removeDoomed makes the renames of a cleanup pass durable with one sync, and then removes the
// directories. After an error, the next pass tries again.
func (d *Dirs) removeDoomed(dir *logDir) {
	if len(dir.aside.doomed) == 0 {
		return
	}
	if err := d.fs.SyncDir(dir.path); err != nil {
		d.noteFailure(dir.path, err)
		return
	}
	for _, path := range dir.aside.doomed {
		if d.background.ctx.Err() != nil {
			break // The next start removes the remaining directories.
		}
		d.removeUntilGone(dir, path, false)
	}
	dir.aside.doomed = nil
}

func (d *Dirs) forgetStray(key ident.TopicIDPartition, path string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.notOpen.strays[key] = slices.DeleteFunc(d.notOpen.strays[key], func(s strayLog) bool { return s.path == path })
	if len(d.notOpen.strays[key]) == 0 {
		delete(d.notOpen.strays, key)
	}
}

// isReplaced examines a partition directory that was moved aside instead of being deleted. It
// reports whether each committed record in the directory also exists on the current replicas or in
// the remote store.
func (d *Dirs) isReplaced(path string, note logfile.AsideNote, rule AsideRule, known *asideRecords) (bool, error) {
	awaitsCopies := note.Reason == ReasonAwaitsCopies && rule.Copies != nil
	mayBeMoved := note.ComesBack && rule.MovedFrom < rule.MovedTo
	if !awaitsCopies && !mayBeMoved {
		return false, nil
	}
	if known.summary == nil {
		s, err := logfile.Summarize(d.fs, path)
		if err != nil {
			return false, err
		}
		known.summary = &s
	}
	s := known.summary
	return awaitsCopies || s.Bytes == 0 || rule.MovedFrom <= s.LastEpoch && s.LastEpoch < rule.MovedTo, nil
}

// removalReason returns why a set-aside partition directory may be deleted, or "" if it must be
// kept.
func (d *Dirs) removalReason(path string, isReplaced bool, rule AsideRule, known *asideRecords) (string, error) {
	if rule.Deleted {
		return "the topic was deleted", nil
	}
	if isReplaced {
		return "the replica was moved to other brokers, or copied again", nil
	}
	keepFromMs := d.o.Clock().UnixMilli() - rule.RetentionMs
	if !rule.Expires || known.newestMs >= keepFromMs {
		return "", nil
	}
	names, err := d.fs.ReadDir(path)
	if err != nil {
		return "", err
	}
	for _, e := range slices.Backward(names) {
		if _, suffix, ok := logfile.ParseSegmentName(e.Name()); !ok || suffix != logfile.LogSuffix {
			continue
		}
		known.newestMs, err = d.ageOfFile(filepath.Join(path, e.Name()))
		if err != nil || known.newestMs >= keepFromMs {
			return "", err
		}
	}
	return "the records are older than the topic's retention", nil
}

// ageOfFile returns the largest record timestamp in a segment file. If the file is damaged or has
// no timestamps, the result is at least its modification time.
func (d *Dirs) ageOfFile(path string) (newestMs int64, err error) {
	info, err := d.fs.Stat(path)
	if err != nil {
		return 0, err
	}
	whole, err := logfile.EachHeaderOf(d.fs, path, func(b record.Batch) error {
		newestMs = max(newestMs, b.MaxTimestamp())
		return d.background.ctx.Err()
	})
	if !whole || newestMs == 0 {
		newestMs = max(newestMs, info.ModTime().UnixMilli())
	}
	return newestMs, err
}

// Before a broker deletes a tiered log that it no longer needs, it checks that the uploaded
// segments still exist in the remote store. The other replicas have only the recent records, so
// this log could be the last copy of older ones. Until the check has passed, the log is only moved
// aside, and it stays there across restarts.

// ReasonAwaitsCopies is passed to [Dirs.SetAside] for a tiered log that this broker no longer
// needs. The log is kept until its uploaded segments have been found in the remote store.
const ReasonAwaitsCopies = "the replica was moved away or copied again, and the remote store has not shown all copies of its records"

// RemoteCopies checks segments in the object store. Implementations must be comparable with ==.
type RemoteCopies interface {
	// CheckCopies returns nil if the object store contains every segment that the remote log
	// metadata lists for the offsets [from, end).
	CheckCopies(ctx context.Context, topicID [16]byte, partition int32, from, end int64) error
}

// awaitedCopies is a partition directory that was moved aside instead of being deleted. It can be
// removed once its uploaded segments have been found in the remote store.
type awaitedCopies struct {
	ident.TopicIDPartition
	store RemoteCopies
	known *asideRecords
}

// checkCopies examines partition directories that wait to be removed, and verifies that their
// uploaded segments exist in the remote store. It uses a separate goroutine, so that a hanging
// store does not delay the removal of other directories. The next cleanup pass retries failed
// checks.
func (d *Dirs) checkCopies(dir *logDir, list []awaitedCopies) {
	if len(list) == 0 || dir.aside.checking.Swap(true) {
		return
	}
	d.background.runIn(dir, func() {
		hasSeen := false
		for _, a := range list {
			s := a.known.summary
			if a.store.CheckCopies(d.background.ctx, a.TopicID, a.Partition, s.Start, s.End) == nil {
				hasSeen = true
				a.known.copiesSeen.Store(true)
				d.reviewSoon(dir)
			}
		}
		dir.aside.checking.Store(false)
		if hasSeen {
			d.reviewSoon(dir) // Pick up the logs that were set aside during the checks.
		}
	})
}
