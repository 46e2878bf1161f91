package zk

import (
	"cmp"
	"context"
	"path"

	gozk "github.com/go-zookeeper/zk"
)

// sweepUncommitted deletes the metadata log's znodes beyond its committed end. They are chunks of a
// batch that an earlier leader did not finish. That leader is now fenced, so it can never commit
// them. A new leader must call sweepUncommitted before its first write, which creates znodes with
// the same names.
func (e *Engine) sweepUncommitted(f *fence) error {
	stat, err := f.s.exists(e.ctx, logPath)
	if stat == nil {
		return e.explain(logPath, cmp.Or(err, gozk.ErrNoNode))
	}
	if int64(stat.NumChildren) == e.head.Last-e.head.First+1 {
		return nil
	}
	names, err := f.s.children(e.ctx, logPath)
	if err != nil {
		return e.explain(logPath, err)
	}
	var behind []string
	for _, name := range names {
		if n, ok := parseEntryName(name); ok && n > e.head.Last {
			behind = append(behind, path.Join(logPath, name))
		}
	}
	if len(behind) > 0 {
		e.log.Info("deleting the unfinished write of an earlier controller", "znodes", len(behind))
	}
	return f.deleteAll(e.ctx, behind)
}

// sweepOld deletes the znodes of obsolete metadata log entries and snapshots. The znode
// /gregor/head says which are still needed. If a follower is still reading the old znodes, it finds
// one missing, and starts over from /gregor/head.
func (e *Engine) sweepOld(ctx context.Context, f *fence) error {
	var h head
	if err := e.perform(ctx, func(context.Context) error { h = e.head; return nil }); err != nil {
		return err
	}
	names, err := f.s.children(ctx, logPath)
	if err != nil {
		return e.explain(logPath, err)
	}
	var old []string
	for _, name := range names {
		if n, ok := parseEntryName(name); ok && n < h.First {
			old = append(old, path.Join(logPath, name))
		}
	}
	if err := f.deleteAll(ctx, old); err != nil {
		return err
	}
	names, err = f.s.children(ctx, snapshotsPath)
	if err != nil {
		return e.explain(snapshotsPath, err)
	}
	for _, name := range names {
		if h.Snapshot != nil && name == h.Snapshot.Name {
			continue
		}
		if err := f.deleteWithChildren(ctx, snapshotPath(name)); err != nil {
			return err
		}
	}
	return nil
}
