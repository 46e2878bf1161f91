package dump

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"gregor/internal/admin/records/dump/carry"
	"gregor/internal/admin/records/write"
	"gregor/internal/base/words"
	"gregor/internal/protocol/record"
)

// LoadOptions are the user's choices for [Load].
type LoadOptions struct {
	// Append allows a topic that has records.
	Append bool
	// AllowLoss allows settings that remove loaded records or replace their timestamps.
	AllowLoss bool
	// Settings and ReplicationFactor replace those of the original in a new topic.
	Settings          map[string]string
	ReplicationFactor int16
}

// Loaded says what [Load] has changed.
type Loaded struct {
	// MayBeCreated is set if the request that creates the topic has no certain result.
	Created, MayBeCreated bool
	// FinishCommand sets the settings that a new topic still lacks. It is empty after a success.
	FinishCommand string
	// Registered counts the new schema versions of each subject.
	Registered map[string]int
	// Rewritten counts the records that got another schema id.
	Rewritten  int64
	Partitions []Count
}

// Count says how far the load of a partition has come, of the Total records in the dump.
type Count struct {
	write.Count
	Total int64
}

// Sum adds up the counts of all partitions.
func (l Loaded) Sum() (sum Count) {
	for _, p := range l.Partitions {
		sum.Written += p.Written
		sum.InDoubt += p.InDoubt
		sum.Total += p.Total
	}
	return sum
}

type loader struct {
	Topic
	LoadOptions
	file   *File
	result Loaded
}

// Load writes the records of a dump to a topic, which it creates if necessary. The result is valid
// also after an error. When ctx ends, Load waits a moment for the answers that are on their way.
func Load(ctx context.Context, t Topic, f *File, o LoadOptions) (Loaded, error) {
	l := &loader{Topic: t, LoadOptions: o, file: f, result: Loaded{Registered: map[string]int{}}}
	for _, records := range f.records {
		l.result.Partitions = append(l.result.Partitions, Count{Total: records})
	}
	err := l.run(ctx)
	return l.result, err
}

func (l *loader) run(ctx context.Context) error {
	t, err := l.plan(ctx)
	if err != nil {
		return err
	}
	writer, err := write.Open(ctx, l.Cluster, l.Name, write.Options{
		Patience: l.Patience, NeedsTimestamps: !l.AllowLoss, Warn: l.Reporter.Warn,
		Progress: func(written int64) { l.Reporter.Progress("Loading", written, l.file.trailer.Records) },
	})
	if err != nil {
		return err
	}
	rewriter, err := l.registerSchemas(ctx, t)
	if err != nil {
		return err
	}
	if t.isNew {
		if err := l.create(ctx, t); err != nil {
			return err
		}
	}
	err = l.write(ctx, t, writer, rewriter)
	for partition := range l.result.Partitions {
		l.result.Partitions[partition].Count = writer.Count(int32(partition))
	}
	if rewriter != nil {
		l.reportRewrites(rewriter)
	}
	if err != nil {
		return err
	}
	return l.finish(ctx, t)
}

// registerSchemas returns nil if the records keep their ids.
func (l *loader) registerSchemas(ctx context.Context, t *target) (*carry.Rewriter, error) {
	catalog := l.file.trailer.Catalog
	l.warnUnresolved(catalog.Unresolved, "")
	switch {
	case l.NoSchemas || len(catalog.Schemas) == 0:
		return nil, nil
	case l.Registry != nil:
		return carry.Register(ctx, catalog, carry.Target{
			Registry: l.Registry, From: l.file.header.Topic, To: l.Name, Warn: l.Reporter.Warn,
			Added: func(subject string) { l.result.Registered[subject]++ },
		})
	case len(catalog.Keys)+len(catalog.Values) > 0 && t.clusterID != l.file.header.ClusterID:
		return nil, errors.New("the records have schema ids of another cluster, which may name other schemas here. " +
			"Give --registry to carry the schemas over, or --no-schemas to keep the ids as they are")
	}
	l.warnf("The schemas of the dump are not registered for topic %s, because no --registry is given. The records keep their ids.", l.Name)
	return nil, nil
}

func (l *loader) reportRewrites(w *carry.Rewriter) {
	l.result.Rewritten = w.Records
	if w.Unfit > 0 {
		l.warnf("The schema id of %s was not replaced, because the data does not fit the schema. "+
			"In this registry that id names another schema, or none.", keysOrValues(w.Unfit))
	}
	if w.Keys > 0 && len(l.result.Partitions) > 1 {
		l.warnf("The schema id was replaced in %s. The records keep their partitions, "+
			"but producers choose a partition by the bytes of a key, and may now choose another.", words.Count(w.Keys, "key"))
	}
}

// write packs the next window of batches while the previous window is being sent.
func (l *loader) write(ctx context.Context, t *target, writer *write.Writer, rewriter *carry.Rewriter) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	windows := make(chan *write.Window)
	var packErr error
	go func() {
		defer close(windows)
		next := write.NewWindow()
		p := writer.NewPacker(t.effective.format(), func(partition int32, b record.Batch) error {
			next.Add(partition, b)
			if next.IsFull() {
				windows <- next
				next = write.NewWindow()
			}
			return ctx.Err()
		})
		packErr = l.file.pack(ctx, p, rewriter)
		if packErr == nil {
			windows <- next
		}
	}()
	var sendErr error
	for w := range windows {
		if sendErr == nil {
			sendErr = writer.Send(ctx, w)
		}
		if sendErr != nil {
			stop()
		}
	}
	if errors.Is(sendErr, write.ErrRestamped) {
		return fmt.Errorf("%w; set its message.timestamp.type to CreateTime, or give --allow-loss", sendErr)
	}
	return cmp.Or(sendErr, packErr)
}
