package raft

import (
	"gregor/internal/base/backoff"
	"gregor/internal/controller/journal/raft/metalog"
)

const asideForRecovery = "the controllers have a log that gregor recover has made"

// asideCopier makes a copy of a log before a leader's records replace some that cannot be rebuilt. If the disk has no room for it, the
// node leaves its log as it is, and tries again later.
type asideCopier struct {
	copied   metalog.BatchID // the last batch of the log when it was copied
	failures int
	left     int // ticks until the next attempt
}

// maxAsidePause limits the ticks between two attempts. Each may fill the disk for a moment, so they get rarer.
const maxAsidePause = 60 * electionTicks

func (a *asideCopier) tick() { a.left = max(a.left-1, 0) }

// ensure reports whether there is a copy of the log as it is now.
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
		o.Logger.Warn("cannot set a copy of the metadata log aside; this node keeps the log unchanged, and tries again", "directory", dir, "cause", why,
			"error", err, "action", "if the disk is full, make room for a copy of the log in "+o.Dir)
		return false
	}
	*a = asideCopier{copied: last}
	metalog.ReportAside(o.FS, o.Logger, name, why)
	return true
}
