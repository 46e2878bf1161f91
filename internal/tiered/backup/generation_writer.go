package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gregor/internal/protocol/ident"
	"gregor/internal/storage/objstore"
)

// thinAfter is the number of new generations after which a broker deletes old ones.
const thinAfter = 10

// written is what a writer knows of its objects in the folder of one cluster.
type written struct {
	key    string // of the latest file
	last   *File
	number int64 // the highest that a generation may have
	// fingerprint is that of the last generation; "" if the store may lack it.
	fingerprint string
	untilThin   int                 // generations
	compared    map[leadership]bool // with the backup of the leader before
	schemas     SchemasCopy         // the last that this process has uploaded
}

// leadership is a partition in one leader epoch. The topic of a shard is zero.
type leadership struct {
	partition ident.TopicIDPartition
	epoch     int32
}

func (s *Sight) leaderships() map[leadership]bool {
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

// resume reads what an earlier process of this broker has written. If that was of a release without generations, its file becomes one
// before it is replaced.
func (w *Writer) resume(ctx context.Context, key string) error {
	if w.key == key {
		return nil
	}
	all, err := w.listGenerations(ctx)
	if err != nil {
		return err
	}
	own := all[w.o.Broker]
	last, err := read(ctx, w.store, key, Decode)
	if isUseless(err) {
		last, _, err = own.readNewest(ctx, w.store, w.o.Bucket.Prefix())
	}
	if err != nil {
		return err
	}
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

// recordLoss compares each partition with the backup once, when this broker has begun to lead it. A loss is stored before any file
// that shows it. So wherever the broker stops, the store has either the loss or the files from which the next process finds it again.
func (w *Writer) recordLoss(ctx context.Context, sight *Sight) error {
	led := sight.leaderships()
	// A broker that leads nothing saves the settings too.
	isCompared := w.compared != nil && !sight.isRebuiltSince(w.last)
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
	loss := findLoss(append(others, w.last), sight, w.started)
	if loss != nil {
		err = w.putLoss(ctx, loss, others)
	}
	if err == nil {
		w.compared = led
	}
	return err
}

// readOthers returns the latest files of the other brokers. One that can never be read must not stop the backup of this broker.
func (w *Writer) readOthers(ctx context.Context) ([]*File, error) {
	var files []*File
	for object, err := range objstore.List(ctx, w.store, w.o.Cluster().Key(w.o.Bucket.Prefix(), namePrefix)) {
		if err != nil {
			return nil, fmt.Errorf("listing %s: %w", w.store, err)
		}
		if object.Key == w.key {
			continue
		}
		f, err := read(ctx, w.store, object.Key, Decode)
		if err == nil {
			files = append(files, f)
		} else if !isUseless(err) && !errors.Is(err, objstore.ErrRefused) {
			return nil, err
		}
	}
	return files, nil
}

func (w *Writer) putLoss(ctx context.Context, loss *Loss, others []*File) error {
	// A broker of a release without generations would write over its part. It still repeats what it knew as the leader.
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
			"partitions", len(loss.Logs), "topics_with_lost_offsets", len(loss.Offsets), "share_state", loss.ShareState, "schemas", loss.Schemas,
			"settings", loss.Settings)
	}
	return err
}

// addGeneration stores w.last as a generation, unless the last one says the same.
func (w *Writer) addGeneration(ctx context.Context) error {
	fingerprint, err := w.last.fingerprint()
	if err != nil {
		return err
	}
	if fingerprint == w.fingerprint {
		w.last.Generation = w.number
		return nil
	}
	// A write that fails may have been stored, so its number is used up.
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
	content, err := pack(value)
	if err != nil {
		return err
	}
	g.Cluster = w.o.Cluster().MetadataTopic
	g.checksum = checksumOf(content)
	return w.put(ctx, g.Key(w.o.Bucket.Prefix()), content)
}

// thin deletes this broker's surplus generations, and then the copies of the schemas that none of the others names. The store must
// have w.last.
func (w *Writer) thin(ctx context.Context) error {
	if w.untilThin > 0 {
		return nil
	}
	all, err := w.listGenerations(ctx)
	if err != nil {
		return err
	}
	own := all[w.o.Broker]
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
