package log

import (
	"errors"
	"path/filepath"
	"slices"
	"sync/atomic"

	"gregor/internal/protocol/record"
)

// Set-aside data may be the last copy of acknowledged records, so a lack of space never removes it. Only the metadata does, by saying
// that nobody wants the records any more, or that other brokers have them. For the trash see dirs_trash.go.

// AsideRule is what the metadata says about the set-aside data of a partition. The zero value keeps everything.
type AsideRule struct {
	Deleted bool // the topic was deleted

	Expires     bool // the topic deletes its records after RetentionMs
	RetentionMs int64

	// Other brokers have all committed records of a stray log whose last record has a leader epoch from MovedFrom to below MovedTo.
	MovedFrom, MovedTo int32
	// Copies is nil without tiered storage. Else those brokers count on the store for some of the records.
	Copies RemoteCopies
}

// AsideRules returns the present rule for a partition. It is called on any goroutine, and must not wait.
type AsideRules func(topicID [16]byte, partition int32) AsideRule

// asideReview is the state of the reviews of one log directory.
type asideReview struct {
	rules    atomic.Pointer[AsideRules]
	requests atomic.Int64             // not yet served; whoever raises it from 0 starts the reviews
	known    map[string]*asideRecords // by path; only the running review uses it
	awaited  []awaitedCopies          // the same
	looking  atomic.Bool              // see lookAtCopies
}

// asideRecords is what the reviews have read of a directory, so that they need not read it again.
type asideRecords struct {
	summary  *summary
	newestMs int64 // some record is at least so new

	copiesSeen atomic.Bool
}

// ReviewSetAside removes the set-aside data that the rules give up: soon, and then at each check of the retention. It does not wait.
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
	paths, _ := setAsidePaths(d.fs, dir.path) // a write will report a failed disk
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
		if err != nil && !isNotExist(err) && !errors.Is(err, ErrNotFound) { // else it has come back, or the operator has removed it
			d.noteFailure(dir.path, err)
		}
	}
	dir.aside.known = known
	d.lookAtCopies(dir, dir.aside.awaited)
	dir.aside.awaited = nil
}

func (d *Dirs) reviewOne(dir *logDir, path string, known *asideRecords) error {
	id, err := readTopicID(d.fs, path)
	if err != nil || id == [16]byte{} {
		return err
	}
	note, err := readAsideNote(d.fs, path)
	if err != nil {
		return err
	}
	if l := d.Get(note.Topic, note.Partition); l != nil && !l.awaitTruncation() {
		return nil
	}
	rules := *dir.aside.rules.Load()
	rule := rules(id, note.Partition)
	isReplaced, err := d.isReplaced(path, note, rule, known)
	if err != nil {
		return err
	}
	if isReplaced && rule.Copies != nil && !known.copiesSeen.Load() {
		dir.aside.awaited = append(dir.aside.awaited, awaitedCopies{strayKey{id, note.Partition}, rule.Copies, known})
		isReplaced = false
	}
	why, err := d.whyNeedless(path, isReplaced, rule, known)
	if err != nil || why == "" || rules(id, note.Partition) != rule { // reading the records may have taken long
		return err
	}
	doomed, err := retireSetAside(d.fs, dir.path, filepath.Base(path))
	if err != nil {
		return err
	}
	d.forgetStray(strayKey{id, note.Partition}, path)
	d.slog.Info("removing set-aside data", "topic", note.Topic, "partition", note.Partition, "dir", path, "reason", why)
	d.removeUntilGone(dir, doomed, false)
	return nil
}

// awaitTruncation waits for a truncation, which may still be setting records aside. It reports whether the log is usable.
func (l *Log) awaitTruncation() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.usable() == nil
}

func (d *Dirs) forgetStray(key strayKey, path string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.notOpen.strays[key] = slices.DeleteFunc(d.notOpen.strays[key], func(s strayLog) bool { return s.path == path })
	if len(d.notOpen.strays[key]) == 0 {
		delete(d.notOpen.strays, key)
	}
}

// isReplaced reports whether the present replicas, with their remote part, have all committed records of a directory.
func (d *Dirs) isReplaced(path string, note asideNote, rule AsideRule, known *asideRecords) (bool, error) {
	awaitsCopies := note.Reason == ReasonAwaitsCopies && rule.Copies != nil
	mayBeMoved := note.ComesBack && rule.MovedFrom < rule.MovedTo
	if !awaitsCopies && !mayBeMoved {
		return false, nil
	}
	if known.summary == nil {
		s, err := summarize(d.fs, path)
		if err != nil {
			return false, err
		}
		known.summary = &s
	}
	s := known.summary
	return awaitsCopies || s.bytes == 0 || rule.MovedFrom <= s.lastEpoch && s.lastEpoch < rule.MovedTo, nil
}

// whyNeedless says why a directory may be removed, or returns "".
func (d *Dirs) whyNeedless(path string, isReplaced bool, rule AsideRule, known *asideRecords) (string, error) {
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
		if _, suffix, ok := parseSegmentName(e.Name()); !ok || suffix != logSuffix {
			continue
		}
		known.newestMs, err = d.ageOfFile(filepath.Join(path, e.Name()))
		if err != nil || known.newestMs >= keepFromMs {
			return "", err
		}
	}
	return "the records are older than the topic's retention", nil
}

// ageOfFile returns the largest timestamp in a segment file. The time of the file stands in for timestamps that are missing or damaged.
func (d *Dirs) ageOfFile(path string) (newestMs int64, err error) {
	info, err := d.fs.Stat(path)
	if err != nil {
		return 0, err
	}
	whole, err := eachHeaderOf(d.fs, path, func(b record.Batch) error {
		newestMs = max(newestMs, b.MaxTimestamp())
		return d.background.ctx.Err()
	})
	if !whole || newestMs == 0 {
		newestMs = max(newestMs, info.ModTime().UnixMilli())
	}
	return newestMs, err
}
