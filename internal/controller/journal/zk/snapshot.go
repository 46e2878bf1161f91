package zk

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gregor/internal/controller/journal"
	"gregor/internal/protocol/record"

	gozk "github.com/go-zookeeper/zk"
)

// A snapshot is a stream of record batches, split into znodes like the log. Its records have
// offsets from 0 on.

// snapshotBatchBytes is the approximate size of the batches in a snapshot.
const snapshotBatchBytes = 64 << 10

// Save implements journal.Journal. Only the leader stores snapshots, which all nodes share. On
// other nodes Save returns ErrNotLeader.
func (e *Engine) Save(ctx context.Context, snap journal.Snapshot) error {
	var f *fence
	needed := false
	if err := e.perform(ctx, func(context.Context) (err error) {
		f = e.leading()
		needed, err = e.isNeeded(f, snap)
		return err
	}); err != nil || !needed {
		return err
	}
	ref := &snapshotRef{
		Name:       fmt.Sprintf("%019d-%010d-%010d", snap.LastOffset+1, snap.Epoch, f.epoch),
		LastOffset: snap.LastOffset, Epoch: snap.Epoch, TimestampMs: snap.TimestampMs,
	}
	// Remove any chunks that a failed attempt has left under this name. They cannot belong to the
	// current snapshot, because the check above has shown that this snapshot is newer.
	if err := f.deleteWithChildren(ctx, snapshotPath(ref.Name)); err != nil {
		return err
	}
	// The znode /gregor/head names the current snapshot, and must never refer to missing data. So
	// the order is:
	//
	//  1. Write all chunks of the new snapshot.
	//  2. Switch /gregor/head to the new snapshot.
	//  3. Delete the old data.
	//
	// A crash in between leaves only unreferenced znodes, which are deleted after the next
	// snapshot.
	if err := f.writeChunks(ctx, ref, snap); err != nil {
		return errors.Join(err, f.deleteWithChildren(ctx, snapshotPath(ref.Name)))
	}
	// Do not delete the chunks if this call fails. ZooKeeper may have applied the write anyway, and
	// /gregor/head would then refer to them.
	if err := e.perform(ctx, func(context.Context) error { return e.useSnapshot(f, ref) }); err != nil {
		return err
	}
	return e.sweepOld(ctx, f)
}

// isNeeded reports whether a snapshot is newer than the stored one.
func (e *Engine) isNeeded(f *fence, snap journal.Snapshot) (bool, error) {
	switch {
	case f == nil:
		return false, journal.ErrNotLeader
	case e.head.Snapshot != nil && e.head.Snapshot.LastOffset >= snap.LastOffset:
		return false, nil
	case snap.LastOffset >= e.head.EndOffset:
		return false, fmt.Errorf("cannot store a snapshot at offset %d: the log ends at %d", snap.LastOffset, e.head.EndOffset)
	}
	return true, nil
}

// useSnapshot makes ref the current snapshot in /gregor/head, the znode that describes the metadata
// log. The same write advances the start of the log past the znodes that the snapshot fully covers.
func (e *Engine) useSnapshot(f *fence, ref *snapshotRef) error {
	if e.leading() != f {
		return journal.ErrNotLeader
	}
	h := e.head
	h.Snapshot = ref
	// Find the new first znode of the metadata log; the znodes before it become obsolete. It must
	// start at a batch boundary, and leave no gap after the snapshot. Its first batches may
	// therefore also be in the snapshot, and readers skip them.
	for _, p := range e.position.begins {
		if p.offset <= ref.LastOffset+1 && p.entry > h.First {
			h.First = p.entry
		}
	}
	if h.EndOffset == ref.LastOffset+1 {
		h.First = h.Last + 1
	}
	version, err := e.moveHead(f, h, nil)
	if err == nil {
		e.setHead(h, version)
	}
	return err
}

// writeChunks writes the znodes of a snapshot.
func (f *fence) writeChunks(ctx context.Context, ref *snapshotRef, snap journal.Snapshot) error {
	s := f.s
	if err := f.writeChunk(ctx, s.create(snapshotPath(ref.Name), nil, 0)); err != nil {
		return err
	}
	var buf []byte
	flush := func(all bool) error {
		for len(buf) >= maxZnodeBytes || all && len(buf) > 0 {
			n := min(len(buf), maxZnodeBytes)
			if err := f.writeChunk(ctx, s.create(chunkPath(ref.Name, ref.Chunks), buf[:n:n], 0)); err != nil {
				return err
			}
			ref.Chunks++
			ref.Bytes += int64(n)
			buf = slices.Clone(buf[n:])
		}
		if ref.Chunks >= maxChunks {
			return fmt.Errorf("the snapshot at offset %d is larger than %d MB", ref.LastOffset, ref.Bytes>>20)
		}
		return nil
	}
	offset := int64(0)
	b := record.NewBuilder(record.BuilderOptions{LeaderEpoch: ref.Epoch})
	for value, err := range snap.Values {
		if err != nil {
			return err
		}
		b.Append(ref.TimestampMs, nil, value)
		if b.Len() < snapshotBatchBytes {
			continue
		}
		offset += int64(b.Count())
		buf = append(buf, b.Build()...)
		b.Reset(record.BuilderOptions{BaseOffset: offset, LeaderEpoch: ref.Epoch})
		if err := flush(false); err != nil {
			return err
		}
	}
	if b.Count() > 0 {
		buf = append(buf, b.Build()...)
	}
	return flush(true)
}

// writeChunk creates one znode of a snapshot with op, provided that this node still leads. It also
// succeeds if the znode already exists.
func (f *fence) writeChunk(ctx context.Context, op any) error {
	err := f.write(ctx, op)
	if errors.Is(err, gozk.ErrNodeExists) {
		// An earlier attempt of this write succeeded, but its response was lost. The znode cannot
		// have any other origin:
		//   - Other nodes use different snapshot names, because a name is random or contains the
		//     writer's epoch.
		//   - Save deletes the leftovers of a failed Save before it writes.
		return nil
	}
	return lostIfRefused(err)
}

// load reads the snapshot h.Snapshot from ZooKeeper, and passes it to the handler. It returns true,
// and loads nothing, if a newer snapshot has replaced that snapshot in the meantime.
func (e *Engine) load(s *session, h head) (missed bool, err error) {
	ref := *h.Snapshot
	chunks := make([][]byte, ref.Chunks)
	// Read all chunks before the handler sees any record. The leader may delete this snapshot at
	// any time after storing a newer snapshot, and the handler must never load only a part.
	err = parallel(len(chunks), window, func(i int) error {
		n, err := s.get(e.ctx, chunkPath(ref.Name, i))
		chunks[i] = n.data
		return err
	})
	if errors.Is(err, gozk.ErrNoNode) {
		now, _, err := e.readHead(s)
		if err != nil {
			return false, err
		}
		if now.Snapshot == nil || now.Snapshot.Name == ref.Name {
			return false, corrupt(fmt.Errorf("a part of the snapshot %s is missing; it was deleted by somebody else",
				e.c.path(snapshotPath(ref.Name))))
		}
		return true, nil
	}
	if err != nil {
		return false, err
	}
	var data []byte
	for i, c := range chunks {
		data, chunks[i] = append(data, c...), nil
	}
	if int64(len(data)) != ref.Bytes {
		return false, corrupt(fmt.Errorf("the snapshot %s has %d bytes instead of %d",
			e.c.path(snapshotPath(ref.Name)), len(data), ref.Bytes))
	}
	err = e.handler.Load(journal.Snapshot{
		LastOffset: ref.LastOffset, Epoch: ref.Epoch, TimestampMs: ref.TimestampMs,
		Values: func(yield func([]byte, error) bool) {
			if at, err := walkSnapshot(data, yield); err != nil {
				yield(nil, corrupt(fmt.Errorf("snapshot %s at byte %d: %w", snapshotPath(ref.Name), at, err)))
			}
		},
	})
	if err != nil {
		return false, fmt.Errorf("%w: %w", errHandler, err)
	}
	e.position.end, e.position.epoch = ref.LastOffset+1, ref.Epoch
	e.log.Info("loaded a metadata snapshot", "offset", ref.LastOffset, "bytes", ref.Bytes)
	return false, nil
}

// walkSnapshot yields the record values of a snapshot. If a batch is damaged, it returns the
// position of that batch and the error.
func walkSnapshot(data []byte, yield func([]byte, error) bool) (at int, err error) {
	for at < len(data) {
		if len(data)-at < record.HeaderSize {
			return at, errors.New("incomplete batch")
		}
		size, err := batchSize(data[at:])
		if err == nil && size > len(data)-at {
			err = fmt.Errorf("batch of %d bytes, but only %d are left", size, len(data)-at)
		}
		if err != nil {
			return at, err
		}
		b := record.Batch(data[at : at+size : at+size])
		if err := b.CheckCRC(); err != nil {
			return at, err
		}
		for r, err := range b.Records() {
			if err != nil {
				return at, err
			}
			if !yield(r.Value, nil) {
				return at, nil
			}
		}
		at += size
	}
	return at, nil
}
