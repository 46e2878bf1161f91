package zookeeper

import (
	"errors"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/zookeeper/storage"
	"gregor/internal/zookeeper/tree"
)

// snapshotChunkBytes is approximately how much the event loop encodes at once. It handles requests
// between two chunks.
const snapshotChunkBytes = 128 << 10

var errSnapshotAborted = errors.New("the server stopped during the snapshot")

// snapshotter writes a snapshot while the event loop continues. Its goroutine asks for a chunk, the
// event loop encodes the next nodes, and the goroutine writes them.
type snapshotter struct {
	snap   *tree.Snapshot
	want   chan struct{}
	chunks chan []byte // closed after the last chunk
	given  bool        // set once the event loop has sent the last chunk
	last   int64       // the last zxid whose effects the snapshot may contain; set before chunks is closed
	digest storage.Digest
}

// startSnapshot starts a snapshot in the background, unless another one is being written.
func (l *loop) startSnapshot() {
	l.sinceSnapshot, l.bytesSinceSnapshot = 0, 0
	if l.snapshot != nil {
		l.s.log.Warn("skipping a snapshot because the previous one is still being written")
		return
	}
	// The tree keeps changing while the snapshot is written, so the file may contain some effects
	// of transactions after snap.Zxid. That is safe, because a restart replays all those
	// transactions from the log. SnapshotWriter.Finish publishes the file only once they are in the
	// log.
	snap := l.tree.Snapshot()
	w, err := l.store.BeginSnapshot(snap.Zxid)
	if err != nil {
		l.s.problems.Set(health.ZooKeeperStorageFaulty, "snapshots", err.Error())
		l.s.log.Error("cannot write a snapshot; the log grows until one succeeds", "error", err.Error())
		return
	}
	sn := &snapshotter{snap: snap, want: make(chan struct{}, 1), chunks: make(chan []byte, 1)}
	sn.want <- struct{}{}
	l.snapshot = sn
	l.chunk = appendSnapshotHead(nil, snap)
	l.s.goroutines.Go(func() {
		began := time.Now()
		err := sn.run(w, l.s.quit)
		if errors.Is(err, errSnapshotAborted) {
			return
		}
		l.s.problems.Track(health.ZooKeeperStorageFaulty, "snapshots", err)
		if err != nil {
			l.s.log.Error("cannot write a snapshot; the log grows until one succeeds", "error", err.Error())
		} else {
			l.s.counters.snapshots.Add(1)
			l.s.log.Info("snapshot taken", "zxid", hexOf(snap.Zxid), "took", time.Since(began).Round(time.Millisecond))
		}
		l.s.post(event{kind: evSnapshot})
	})
}

// run receives encoded chunks from the event loop, and writes them to w. It returns
// errSnapshotAborted if the quit channel is closed before the last chunk.
func (sn *snapshotter) run(w *storage.SnapshotWriter, quit <-chan struct{}) error {
	for {
		select {
		case b, ok := <-sn.chunks:
			if !ok {
				return w.Finish(sn.last, &sn.digest)
			}
			if _, err := w.Write(b); err != nil {
				w.Abort()
				return err
			}
			sn.want <- struct{}{}
		case <-quit:
			w.Abort()
			return errSnapshotAborted
		}
	}
}

// wanted returns the channel on which the snapshot goroutine asks for the next chunk of encoded
// nodes. It returns nil if no snapshot is being written, or if the last chunk was already
// delivered.
func (l *loop) wanted() <-chan struct{} {
	if l.snapshot == nil || l.snapshot.given {
		return nil
	}
	return l.snapshot.want
}

// encodeSnapshotChunk encodes the next nodes of the tree, and passes them to the snapshot
// goroutine.
func (l *loop) encodeSnapshotChunk() {
	sn := l.snapshot
	b := l.chunk
	l.chunk = nil
	for len(b) < snapshotChunkBytes {
		if !sn.snap.Next(4, func(n tree.NodeImage) { b = appendNode(b, n) }) {
			zxid, digest := sn.snap.End()
			sn.last = zxid
			sn.digest = storage.Digest{Zxid: zxid, Version: digest.Version, Value: int64(digest.Tree)}
			sn.given = true
			sn.chunks <- b
			close(sn.chunks)
			return
		}
	}
	// This send never blocks. The snapshot goroutine asks for a chunk only after it has received
	// the previous one.
	sn.chunks <- b
}
