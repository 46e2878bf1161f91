package backup

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/objstore"
)

// A copy of the schemas is never written over. A broker uploads a new one before a file names it, and deletes it after the last
// generation that does. So each file names a complete copy wherever the broker stops. It never touches that of another broker or cluster.

func (w *Writer) schemasFolders() []string {
	return schemasFolders(w.o.Cluster().MetadataTopic, w.o.Broker)
}

// saveSchemas sets sight.Schemas if this broker leads the topic. It trusts no copy of an earlier process, which may have had a key pair
// that is about to be given up.
func (w *Writer) saveSchemas(ctx context.Context, sight *Sight) error {
	if sight.LedSchemas.End == 0 {
		return nil
	}
	if sight.LedSchemas != w.schemas.SchemasLog {
		fresh := SchemasCopy{SchemasLog: sight.LedSchemas, Segment: ID(ident.NewUUID())}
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
	w.untilThin = 0 // a failed upload leaves objects
	for _, folder := range w.schemasFolders() {
		err = w.o.Allow(ctx)
		if err != nil {
			return err
		}
		segment := fresh.segmentIn(folder)
		segment.Size = int64(len(batches))
		content := &log.SegmentCopy{Records: io.NopCloser(bytes.NewReader(batches))}
		content.Size = segment.Size
		_, err = w.o.Bucket.Upload(ctx, segment, content)
		if err != nil {
			return err
		}
	}
	return nil
}

// deleteOldSchemas deletes the copies, whole or not, that no kept generation names.
func (w *Writer) deleteOldSchemas(ctx context.Context, kept []Generation) error {
	var old []string
	for _, folder := range w.schemasFolders() {
		for object, err := range objstore.List(ctx, w.store, w.o.Bucket.Prefix()+folder+"-") {
			if err != nil {
				return fmt.Errorf("listing %s: %w", w.store, err)
			}
			name := path.Base(object.Key)
			if !slices.ContainsFunc(kept, func(g Generation) bool { return strings.Contains(name, g.label) }) {
				old = append(old, object.Key)
			}
		}
	}
	return w.delete(ctx, old)
}
