package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"gregor/internal/protocol/ident"
	"gregor/internal/storage/objstore"
	"gregor/internal/tiered/packed"
)

// thinAfter is how many backup generations a broker writes before it prunes its old generations
// again.
const thinAfter = 10

// written is a Writer's record of the objects that it has stored for one cluster.
type written struct {
	// key is the object key of this broker's latest backup file.
	key  string
	last *File
	// number is the highest backup version number that may be in the store.
	number int64
	// fingerprint identifies the content of the last backup version that was written. It is empty
	// if that version may be missing from the store.
	fingerprint string
	// untilThin is the number of backup versions to write before old versions are pruned.
	untilThin int
	// A new leader compares its partition with the backup, to detect lost data. The compared map
	// holds the partitions and leader epochs for which that was done.
	compared map[leadership]bool
	schemas  SchemasCopy // the last copy of the schemas that this process uploaded
}

// leadership identifies a partition in one leader epoch. For partitions of __consumer_offsets the
// topic id is zero.
type leadership struct {
	partition ident.TopicIDPartition
	epoch     int32
}

func (s *Observation) leaderships() map[leadership]bool {
	all := map[leadership]bool{}
	for _, l := range s.Logs {
		all[leadership{keyOf(l.Topic, l.Partition), l.LeaderEpoch}] = true
	}
	for _, shard := range s.Shards {
		all[leadership{keyOf(ID{}, shard.Partition), shard.LeaderEpoch}] = true
	}
	if s.LedSchemas.End > 0 {
		all[leadership{keyOf(s.LedSchemas.Topic, 0), s.LedSchemas.LeaderEpoch}] = true
	}
	return all
}

func (w *Writer) listGenerations(ctx context.Context) (map[int32]series, error) {
	cluster := w.o.Cluster().MetadataTopic
	all, err := listGenerations(ctx, w.store, w.o.Bucket.Prefix(), cluster.String()+"/")
	return all[cluster], err
}

// resume loads the latest backup file that this broker wrote before its restart. Normally the store
// has a numbered copy of that file, as part of the backup history. If the copy is missing, as after
// an upgrade, resume writes it before the next backup overwrites the file.
func (w *Writer) resume(ctx context.Context, key string) error {
	if w.key == key {
		return nil
	}
	all, err := w.listGenerations(ctx)
	if err != nil {
		return err
	}
	own := all[w.o.Broker]
	last, err := packed.Read(ctx, w.store, key, Decode)
	if err != nil && !isMissingOrDamaged(err) {
		return err
	}
	newer, _, err := own.after(last).readNewest(ctx, w.store, w.o.Bucket.Prefix())
	if err != nil {
		return err
	}
	last = cmp.Or(newer, last)
	found := written{key: key, last: last, number: own.lastNumber()}
	if last == nil {
		found.last = &File{}
	} else if last.Generation == 0 || last.Generation > found.number {
		found.number++
		last.Generation = found.number
		err = w.putGeneration(ctx, last)
	}
	if err == nil {
		w.written = found
	}
	return err
}

// recordLoss detects that the cluster has lost data. When this broker begins to lead a partition,
// recordLoss compares the partition with the backup. If data is missing, it records the loss in the
// remote store, so that the last backup before the loss is kept.
func (w *Writer) recordLoss(ctx context.Context, observed *Observation) error {
	led := observed.leaderships()
	// Skip the comparison with the backup if all partitions that this broker leads were already
	// compared. Never skip it in the first call, because even a broker that leads no partition can
	// have lost settings.
	isCompared := w.compared != nil && !observed.isRebuiltSince(w.last)
	for l := range led {
		isCompared = isCompared && w.compared[l]
	}
	if isCompared {
		return nil
	}
	others, err := w.readOthers(ctx)
	if err != nil {
		return err
	}
	loss := findLoss(append(others, w.last), observed, w.started)
	if loss != nil {
		err = w.putLoss(ctx, loss, others)
	}
	if err == nil {
		w.compared = led
	}
	return err
}

// readOthers returns the latest backup files of the other brokers. It skips permanently unreadable
// files, which would otherwise block this broker's backup forever.
func (w *Writer) readOthers(ctx context.Context) ([]*File, error) {
	var files []*File
	for object, err := range objstore.List(ctx, w.store, w.o.Cluster().Key(w.o.Bucket.Prefix(), namePrefix)) {
		if err != nil {
			return nil, fmt.Errorf("listing %s: %w", w.store, err)
		}
		if object.Key == w.key {
			continue
		}
		f, err := packed.Read(ctx, w.store, object.Key, Decode)
		if err == nil {
			files = append(files, f)
		} else if !isMissingOrDamaged(err) && !errors.Is(err, objstore.ErrRefused) {
			return nil, err
		}
	}
	return files, nil
}

func (w *Writer) putLoss(ctx context.Context, loss *Loss, others []*File) error {
	// The other brokers' latest backup files still show the state before the data loss, so they
	// must be preserved. Normally each broker keeps a numbered copy of its own file. A file that
	// release 0.3.0 has left has Generation 0, and no copy. Write the copy on its broker's behalf.
	for _, f := range others {
		if f.Generation != 0 {
			continue
		}
		if f.At.After(loss.Before) {
			f.At = loss.Before
		}
		err := w.putGeneration(ctx, f)
		if err != nil {
			return err
		}
	}
	err := w.putChecked(ctx, Generation{Broker: w.o.Broker, Number: w.number + 1, At: loss.Before, label: lossLabel}, loss)
	if err == nil {
		w.o.Log.Warn("this broker leads without records, committed offsets, settings or schemas that the backup in the remote store has; "+
			"the generation before the loss is kept for gregor tiered restore --at", "at", TimeText(loss.Before),
			"partitions", len(loss.Logs), "topics_with_lost_offsets", len(loss.Offsets),
			"share_state", loss.ShareState, "schemas", loss.Schemas,
			"settings", loss.Settings)
	}
	return err
}

// addGeneration stores the latest backup as a new numbered version, unless the previous version has
// the same content.
func (w *Writer) addGeneration(ctx context.Context) error {
	fingerprint, err := w.last.fingerprint()
	if err != nil {
		return err
	}
	if fingerprint == w.fingerprint {
		w.last.Generation = w.number
		return nil
	}
	// A failed write may still have been stored, so never reuse its generation number.
	w.number++
	w.untilThin--
	w.fingerprint = ""
	w.last.Generation = w.number
	err = w.putGeneration(ctx, w.last)
	if err == nil {
		w.fingerprint = fingerprint
	}
	return err
}

func (w *Writer) putGeneration(ctx context.Context, f *File) error {
	return w.putChecked(ctx, Generation{Broker: f.Broker, Number: f.Generation, At: f.At, label: labelOf(f)}, f)
}

func (w *Writer) putChecked(ctx context.Context, g Generation, value any) error {
	content, err := packed.Encode(value)
	if err != nil {
		return err
	}
	g.Cluster = w.o.Cluster().MetadataTopic
	g.checksum = packed.Checksum(content)
	return w.put(ctx, g.Key(w.o.Bucket.Prefix()), content)
}

// thin prunes this broker's old backup versions. It then deletes the saved registry schemas that no
// remaining version refers to. The latest backup, w.last, must already be in the store.
func (w *Writer) thin(ctx context.Context) error {
	if w.untilThin > 0 {
		return nil
	}
	all, err := w.listGenerations(ctx)
	if err != nil {
		return err
	}
	own := all[w.o.Broker]
	// The code below also deletes the saved registry schemas to which no listed backup refers. If
	// the store's listing lacked the newest backup, that backup could lose its schemas. So delete
	// nothing unless the listing ends with the backup that this broker wrote last.
	if own.lastNumber() != w.number {
		w.number = max(w.number, own.lastNumber())
		w.fingerprint = ""
		return fmt.Errorf("the listing of %s does not end with the generation that this broker has written last", w.store)
	}
	old := surplus(all, w.o.Broker)
	var keys []string
	for _, g := range old {
		keys = append(keys, g.Key(w.o.Bucket.Prefix()))
	}
	err = w.delete(ctx, keys)
	if err != nil {
		return err
	}
	err = w.deleteOldSchemas(ctx, slices.DeleteFunc(own.files, func(g Generation) bool { return slices.Contains(old, g) }))
	if err == nil {
		w.untilThin = thinAfter
	}
	return err
}
