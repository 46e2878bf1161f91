package backup

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"

	"gregor/internal/log"
	"gregor/internal/metadata"
)

// A copy of the schemas is never written over. A broker uploads a new one, then names it in its object, and only then deletes its own
// older ones. So its object names a complete copy wherever it stops, and it never touches that of another broker or cluster.

func (w *Writer) schemasFolder() string {
	return schemasFolder(w.o.Cluster().MetadataTopic, w.o.Broker)
}

// saveSchemas sets sight.Schemas if this broker leads the topic. It trusts no copy of an earlier process, which may have had a key pair
// that is about to be given up.
func (w *Writer) saveSchemas(ctx context.Context, sight *Sight) error {
	if sight.LedSchemas.End == 0 {
		return nil
	}
	if sight.LedSchemas != w.schemas.SchemasLog {
		fresh := SchemasCopy{SchemasLog: sight.LedSchemas, Segment: ID(metadata.NewUUID())}
		err := w.uploadSchemas(ctx, sight, fresh)
		if err != nil {
			return fmt.Errorf("the schemas of topic %s cannot be saved: %w", sight.SchemasTopic, err)
		}
		w.schemas = fresh
	}
	w.schemas.At = sight.At
	sight.Schemas = new(w.schemas)
	return nil
}

func (w *Writer) uploadSchemas(ctx context.Context, sight *Sight, fresh SchemasCopy) error {
	batches, err := sight.ReadSchemas(ctx)
	if err != nil {
		return err
	}
	err = w.o.Allow(ctx)
	if err != nil {
		return err
	}
	segment := fresh.segmentIn(w.schemasFolder())
	segment.Size = int64(len(batches))
	content := &log.SegmentCopy{Records: io.NopCloser(bytes.NewReader(batches))}
	content.Size = segment.Size
	w.hasOldSchemas = true
	_, err = w.o.Bucket.Upload(ctx, segment, content)
	return err
}

// deleteOldSchemas deletes the copies, whole or not, that w.last does not name. The store must have w.last.
func (w *Writer) deleteOldSchemas(ctx context.Context) error {
	if !w.hasOldSchemas {
		return nil
	}
	var named, old []string
	if w.last.Schemas != nil {
		named = w.o.Bucket.Keys(w.last.Schemas.segmentIn(w.schemasFolder())).All()
	}
	for object, err := range w.store.List(ctx, w.o.Bucket.Prefix()+w.schemasFolder()+"-") {
		if err != nil {
			return fmt.Errorf("listing %s: %w", w.store, err)
		}
		if !slices.Contains(named, object.Key) {
			old = append(old, object.Key)
		}
	}
	err := w.o.Allow(ctx)
	if err == nil && len(old) > 0 {
		err = w.store.Delete(ctx, old...)
	}
	if err != nil {
		return fmt.Errorf("deleting old copies of the schemas in %s: %w", w.store, err)
	}
	w.hasOldSchemas = false
	return nil
}
