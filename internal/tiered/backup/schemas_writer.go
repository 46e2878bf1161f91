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

// A backup file refers to a copy of the schemas topic, which is uploaded separately and never
// overwritten. A broker uploads the copy before any backup refers to it, and deletes it only when
// no backup refers to it any more. So even after a crash, every backup has its complete copy. A
// broker never touches the copies of other brokers or clusters.

// saveSchemas backs up the schemas topic to the remote store if this broker is its leader, and sets
// observed.Schemas. It skips the upload if this process has already uploaded the same content.
// After a restart it always uploads, because the earlier upload may be encrypted with a key pair
// that is being retired.
func (w *Writer) saveSchemas(ctx context.Context, observed *Observation) error {
	if observed.LedSchemas.End == 0 {
		return nil
	}
	if observed.LedSchemas != w.schemas.SchemasLog {
		fresh := SchemasCopy{SchemasLog: observed.LedSchemas, Segment: ID(ident.NewUUID())}
		err := w.uploadSchemas(ctx, observed, fresh)
		if err != nil {
			return fmt.Errorf("the schemas of topic %s cannot be saved: %w", observed.SchemasTopic, err)
		}
		w.schemas = fresh
	}
	w.schemas.At = observed.At
	observed.Schemas = new(w.schemas)
	return nil
}

func (w *Writer) uploadSchemas(ctx context.Context, observed *Observation, fresh SchemasCopy) error {
	batches, err := observed.ReadSchemas(ctx)
	if err != nil {
		return err
	}
	// Clean up the remote store soon, in case this upload fails and leaves objects behind.
	w.untilThin = 0
	err = w.o.Allow(ctx)
	if err != nil {
		return err
	}
	segment := fresh.segmentIn(schemasFolder(w.o.Cluster().MetadataTopic, w.o.Broker))
	segment.Size = int64(len(batches))
	content := &log.SegmentCopy{Records: io.NopCloser(bytes.NewReader(batches))}
	content.Size = segment.Size
	_, err = w.o.Bucket.Upload(ctx, segment, content)
	return err
}

// deleteOldSchemas deletes the uploaded copies of the schemas topic, including partial uploads,
// that none of the kept backups refers to.
func (w *Writer) deleteOldSchemas(ctx context.Context, kept []Generation) error {
	var old []string
	for _, folder := range schemasFolders(w.o.Cluster().MetadataTopic, w.o.Broker) {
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
