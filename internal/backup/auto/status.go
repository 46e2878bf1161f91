package auto

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/backup/archive"
	"gregor/internal/base/health"
	"gregor/internal/base/words"
	"gregor/internal/config"
)

const maxDetailBytes = 2000

// status is what a broker knows of the backups.
type status struct {
	// newest is the newest generation with all topics, or zero. madeAt is its time, but not later
	// than when this broker first saw it.
	newest archive.Entry
	madeAt time.Time
	// missing is what newest lacks, if this broker has made it.
	missing []string
	// neededSince is zero while there is nothing to back up, and runningSince while this broker
	// coordinates no backup.
	neededSince, runningSince time.Time
	lastError                 string
	failures                  int64
}

func (st *status) noteNeed(isNeeded bool, now time.Time) {
	if !isNeeded {
		st.neededSince = time.Time{}
	} else if st.neededSince.IsZero() {
		st.neededSince = now
	}
}

func (st *status) noteNewest(e archive.Entry, now time.Time) {
	if e.Checksum == st.newest.Checksum {
		return
	}
	st.newest = e
	st.missing = nil
	st.madeAt = e.At
	if e.At.After(now) {
		st.madeAt = now
	}
}

// isDue reports whether a backup should begin. A time in the future says nothing about the age.
func (st status) isDue(interval time.Duration, now time.Time) bool {
	return st.newest.At.After(now) || now.Sub(st.madeAt) >= interval
}

// tooOldAt returns the time from which the backup is too old, if one is needed. A cluster that has
// just started gets a moment to catch up.
func (st status) tooOldAt(interval time.Duration) time.Time {
	slack := min(max(interval/2, 5*time.Second), 5*time.Minute)
	if st.madeAt.IsZero() {
		return st.neededSince.Add(2*interval + slack)
	}
	return slices.MaxFunc([]time.Time{st.madeAt.Add(2 * interval), st.neededSince}, time.Time.Compare).Add(slack)
}

func (s *Service) update(change func(*status)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.status)
}

func (s *Service) snapshot() status {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.status
}

// noteAttempt logs an error unless it repeats the last one.
func (s *Service) noteAttempt(err error) {
	if err == nil {
		s.update(func(st *status) { st.lastError = "" })
		return
	}
	text := words.Printable(err.Error(), maxDetailBytes)
	if text != s.snapshot().lastError {
		s.o.Logger.Warn("the backup has failed; it is tried again", "error", text)
	}
	s.update(func(st *status) {
		st.lastError = text
		st.failures++
	})
}

func (s *Service) noteSaved(g *archive.Generation) {
	if len(g.Missing) > 0 && !slices.Equal(g.Missing, s.snapshot().missing) {
		s.o.Logger.Warn("the backup lacks something", "missing", inOneLine(g.Missing))
	}
	s.update(func(st *status) {
		st.noteNewest(g.Entry, time.Now())
		st.missing = g.Missing
	})
}

func inOneLine(sentences []string) string {
	return words.Printable(strings.Join(sentences, " "), maxDetailBytes)
}

// ReportProblems is a callback for [health.Board.Watch].
func (s *Service) ReportProblems(report health.Report) {
	image := s.o.Image()
	if err := s.o.Store.checkBrokers(image); err != nil {
		report(health.Problem{Kind: health.SettingsDiffer, Subject: config.BackupURLKey, Detail: err.Error()})
	}
	st := s.snapshot()
	if len(st.missing) > 0 {
		report(health.Problem{Kind: health.BackupIncomplete, Detail: inOneLine(st.missing)})
	}
	since := st.tooOldAt(s.o.Interval)
	if st.neededSince.IsZero() || time.Now().Before(since) {
		return
	}
	detail := "no complete backup of this cluster is known"
	if !st.madeAt.IsZero() {
		detail = "the last complete backup is of " + st.madeAt.UTC().Format(time.RFC3339)
	}
	if !st.runningSince.IsZero() {
		detail += "; one has been running since " + st.runningSince.UTC().Format(time.RFC3339)
	}
	if coordinator := coordinatorIn(image); coordinator != s.o.NodeID && coordinator >= 0 {
		detail += fmt.Sprintf("; broker %d coordinates the backups", coordinator)
	}
	if st.lastError != "" {
		detail += "; the last error: " + st.lastError
	}
	report(health.Problem{Kind: health.BackupTooOld, Detail: detail, Since: since})
}

// Stats are the metrics of one broker.
type Stats struct {
	// Newest is the time of the newest generation, or zero if the broker knows of none.
	Newest       time.Time
	WrittenBytes int64
	Failures     int64
}

// Stats returns nil if s is nil.
func (s *Service) Stats() *Stats {
	if s == nil {
		return nil
	}
	st := s.snapshot()
	return &Stats{Newest: st.madeAt, WrittenBytes: s.copier.WrittenBytes(), Failures: st.failures}
}
