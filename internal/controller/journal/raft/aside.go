package raft

import (
	"gregor/internal/base/backoff"
	"gregor/internal/controller/journal/raft/metalog"
)

const asideForRecovery = "the controllers have a log that gregor recover has made"

// asideCopier backs up this node's metadata log before a leader overwrites records that may exist
// nowhere else. If the backup fails, for example on a full disk, the node leaves its log unchanged
// and retries later.
type asideCopier struct {
	copied   metalog.BatchID // the last batch in the latest backup
	failures int
	left     int // left is the number of ticks until the next attempt.
}

// maxAsidePause is the longest pause, in ticks, between attempts to save a backup of the metadata
// log. The attempts back off because each may fill the disk for a moment.
const maxAsidePause = 60 * electionTicks

func (a *asideCopier) tick() { a.left = max(a.left-1, 0) }

// ensure makes a backup of the metadata log, unless the log is empty or a current backup exists. It
// returns false if the backup fails, or if it is too early to retry a failed one.
func (a *asideCopier) ensure(o *Options, l *metalog.Log, why string) bool {
	last := l.IDAt(l.EndOffset())
	if last.End == 0 || last == a.copied {
		return true
	}
	if a.left > 0 {
		return false
	}
	dir := o.logDir()
	name, err := metalog.CopyAside(metalog.WithoutRetries(o.FS), dir)
	if err != nil {
		a.left = backoff.Doubled(electionTicks, maxAsidePause, a.failures)
		a.failures++
		o.Logger.Warn("cannot set a copy of the metadata log aside; this node keeps the log unchanged, and tries again",
			"directory", dir, "cause", why,
			"error", err, "action", "if the disk is full, make room for a copy of the log in "+o.Dir)
		return false
	}
	*a = asideCopier{copied: last}
	metalog.ReportAside(o.FS, o.Logger, name, why)
	return true
}
