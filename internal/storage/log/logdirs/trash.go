package logdirs

import (
	"cmp"
	"errors"
	"path/filepath"
	"slices"

	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log/logfile"
)

// A deleted topic that can still be restored is "in the trash". Its logs stay on disk as stray
// logs. Unlike other stray logs, they are removed when disk space runs out.
//
// Only the cluster metadata can tell whether a topic is still in the trash, because restoring a
// topic does not update the files on disk.

// Trash gives access to the deleted topics in the metadata. Its methods are called with locks held,
// and must not block.
type Trash interface {
	// Deleted returns the name and deletion time of a topic in the trash. ok is false for any other
	// topic.
	Deleted(topicID [16]byte) (name string, deletedMs int64, ok bool)
	// GaveUp is called for each log that was removed to free space.
	GaveUp(topicID [16]byte, partition int32)
}

// SetTrash allows logs in the trash to be removed when a disk runs out of space.
func (d *Dirs) SetTrash(t Trash) { d.notOpen.trash.Store(&t) }

// MoveToTrash keeps the logs of deleted topics on disk as stray logs, so that the topics can be
// restored. Even an empty log is kept, and later brought back by Restore. Without it, a partition
// that was empty could not be told from one that has lost its records.
func (d *Dirs) MoveToTrash(names ...ident.TopicPartition) error {
	defer d.moving.lock(names...)()
	return d.setAside(logfile.ReasonTrash, names...)
}

// HasStray reports whether a log of the partition is known to be marked as stray. It does no I/O.
func (d *Dirs) HasStray(topicID [16]byte, partition int32) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.notOpen.strays[ident.TopicIDPartition{TopicID: topicID, Partition: partition}]) > 0
}

// trashedTopic is a topic in the trash, with its logs in one log directory.
type trashedTopic struct {
	id        [16]byte
	name      string
	deletedMs int64
	logs      []trashedLog
}

type trashedLog struct {
	partition int32
	path      string
}

// wantedBytes returns how much disk space should stay free. If less is free, deleted topics are
// purged from the trash.
//
// The reserve argument is the minimum free space that the operator has configured. The result is
// never below the default reserve, because with a smaller margin the disk could fill up between two
// checks.
func (dir *logDir) wantedBytes(reserve, total int64) int64 {
	if dir.noSpace.Load() != nil {
		// A full directory accepts records again only when its free space exceeds the reserve by
		// 25%.
		reserve += reserve / 4
	}
	return max(reserve, min(total/reserveShare, maxReserve))
}

// evictTrash frees disk space by permanently removing topics from the trash, oldest first, until
// free >= wanted. It returns the new number of free bytes. It runs synchronously, so that an append
// waits for the space instead of being refused.
func (d *Dirs) evictTrash(dir *logDir, free, wanted int64) int64 {
	trash := d.notOpen.trash.Load()
	if free >= wanted || trash == nil {
		return free
	}
	for _, t := range d.trashIn(dir, *trash) {
		if free >= wanted {
			break
		}
		doomed := d.evictTopic(dir, t, *trash)
		if len(doomed) > 0 {
			d.slog.Warn(
				"log directory nearly full: removing a deleted topic from the trash, so that records are not refused; it can no longer be restored from this disk",
				"topic", t.name, "topic_id", ident.UUID(t.id).String(), "partitions", len(doomed), "dir", dir.path, "free", free)
		}
		for _, path := range doomed {
			if free >= wanted {
				d.removeDirAfter(dir, 0, path)
				continue
			}
			d.removeUntilGone(dir, path, false)
			if now, _, err := d.fs.FreeBytes(dir.path); err == nil {
				free = now
			}
		}
	}
	return free
}

// evictTopic marks the logs of a topic in the trash for deletion, by giving their directories the
// suffix -delete. It returns the new paths. It stops if the topic leaves the trash meanwhile.
func (d *Dirs) evictTopic(dir *logDir, t *trashedTopic, trash Trash) (doomed []string) {
	for _, l := range t.logs {
		if _, _, still := trash.Deleted(t.id); !still {
			break
		}
		path, err := logfile.RenameSetAside(d.fs, dir.path, filepath.Base(l.path))
		if path != "" {
			doomed = append(doomed, path)
		} else if !errors.Is(err, logfile.ErrNotFound) {
			continue
		}
		d.forgetStray(ident.TopicIDPartition{TopicID: t.id, Partition: l.partition}, l.path)
		trash.GaveUp(t.id, l.partition)
	}
	if len(doomed) > 0 {
		_ = d.fs.SyncDir(dir.path) // The space is needed even if the renames are not durable yet.
	}
	return doomed
}

// trashIn returns the deleted topics that still have logs in dir, sorted by the time of their
// deletion. It leaves out logs that never had records.
func (d *Dirs) trashIn(dir *logDir, trash Trash) (topics []*trashedTopic) {
	byID := map[[16]byte][]trashedLog{}
	d.mu.Lock()
	for key, strays := range d.notOpen.strays {
		for _, s := range strays {
			if s.dir == dir && !s.emptyInTrash {
				byID[key.TopicID] = append(byID[key.TopicID], trashedLog{key.Partition, s.path})
			}
		}
	}
	d.mu.Unlock()
	for id, logs := range byID {
		if name, deletedMs, ok := trash.Deleted(id); ok {
			slices.SortFunc(logs, func(a, b trashedLog) int { return cmp.Compare(a.path, b.path) })
			topics = append(topics, &trashedTopic{id, name, deletedMs, logs})
		}
	}
	slices.SortFunc(topics, func(a, b *trashedTopic) int {
		return cmp.Or(cmp.Compare(a.deletedMs, b.deletedMs), slices.Compare(a.id[:], b.id[:]))
	})
	return topics
}
