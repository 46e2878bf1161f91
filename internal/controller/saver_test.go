package controller

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/controller/journal"
	"gregor/internal/metadata"
	"gregor/test/kit/problems"
)

// savingJournal is a fake journal that returns err from every attempt to save a snapshot.
type savingJournal struct {
	journal.Journal
	err error
}

func (j *savingJournal) Save(context.Context, journal.Snapshot) error { return j.err }

func TestFailedSnapshotIsAProblemUntilOneIsWrittenOrAnotherNodeWritesThem(t *testing.T) {
	for _, next := range []error{nil, journal.ErrNotLeader} {
		j := &savingJournal{err: errors.New("no space left")}
		c := &Controller{loader: new(loader)}
		c.loader.saver = saver{journal: j, log: slog.New(slog.DiscardHandler), now: time.Now, ctx: t.Context()}
		c.loader.saver.save(metadata.NewImage("c"), 0)
		problems.Want(t, c.ReportProblems, "metadata_files_failed snapshot: no space left")
		j.err = next
		c.loader.saver.save(metadata.NewImage("c"), 0)
		problems.Want(t, c.ReportProblems)
	}
}

func TestFailedSnapshotIsRepeatedWithoutAFurtherChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, j := shellOn(t, map[string]string{"metadata.log.max.record.bytes.between.snapshots": "1"},
			&memJournal{unsaved: errors.New("no space left")})
		time.Sleep(time.Minute)
		problems.Want(t, c.ReportProblems, "metadata_files_failed snapshot: no space left")
		j.mu.Lock()
		j.unsaved = nil
		j.mu.Unlock()
		time.Sleep(time.Minute)
		problems.Want(t, c.ReportProblems)
	})
}
