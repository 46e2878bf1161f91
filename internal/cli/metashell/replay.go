package metashell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"gregor/internal/cli/tool"
	"gregor/internal/metadata"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
)

// state is a metadata image, plus the details that the shell shows but an image does not store.
type state struct {
	image       *metadata.Image
	timestampMs int64 // the timestamp of the last applied record
	// cordonsKnown records which brokers have reported their cordoned directories. An image does
	// not distinguish "not reported" from "none".
	cordonsKnown map[int32]bool
}

// position identifies a record in a segment or snapshot.
type position struct {
	offset      int64
	epoch       int32
	timestampMs int64
}

// replay builds a metadata image from the snapshot and segment files that the user names. Unlike
// rebuild.Loader, it fails if offsets are missing. It also collects details that an image omits,
// such as which brokers have reported their cordoned directories.
type replay struct {
	warnings     io.Writer
	delta        *metadata.Delta
	cordonsKnown map[int32]bool
	applied      position // the last record that was applied to delta
	next         int64    // the offset that is read next
	inSnapshot   bool     // between a snapshot's header and its footer
	txn          metadata.TransactionBuffer
}

func newReplay(warnings io.Writer) *replay {
	return &replay{warnings: warnings, delta: metadata.NewDelta(metadata.NewImage("")), cordonsKnown: map[int32]bool{}}
}

func (r *replay) state() state {
	return state{r.delta.Image(r.applied.offset, r.applied.epoch), r.applied.timestampMs, r.cordonsKnown}
}

// continueAfter positions the replay at the log offset that follows a snapshot. The offsets inside
// a snapshot file start at 0, and are unrelated to the log's offsets.
func (r *replay) continueAfter(snapshot logFile) {
	r.next = snapshot.offset
	r.applied.offset = snapshot.offset - 1
	r.applied.epoch = snapshot.epoch
}

func (r *replay) readFile(ctx context.Context, path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	unread, err := r.readBatches(ctx, f, info.Size())
	if err == nil && (r.inSnapshot || isSnapshotWithoutHeader(path, info.Size(), unread)) {
		err = errors.New("the snapshot is incomplete")
	}
	switch {
	case ctx.Err() != nil:
		return tool.Exit(tool.Interrupted)
	case err != nil:
		return fmt.Errorf("%s cannot be read as metadata: %v. Give --snapshot an intact snapshot, or the whole directory %s of a node.",
			path, err, logfile.MetadataTopicDir)
	case unread > 0:
		fmt.Fprintf(r.warnings, "WARN The last %d bytes of %s are not an intact batch, and are ignored.\n", unread, path)
	}
	return nil
}

func isSnapshotWithoutHeader(path string, sizeBytes, unreadBytes int64) bool {
	_, isSnapshot := asSnapshot(path)
	return isSnapshot && unreadBytes == sizeBytes
}

// readBatches applies all batches of a file, and returns the size of any torn write at its end. A
// bad batch that is followed by an intact batch is damage, and causes an error.
func (r *replay) readBatches(ctx context.Context, f io.ReaderAt, size int64) (unreadBytes int64, err error) {
	s := record.NewScanner(f, 1<<20)
	defer s.Close()
	for pos := int64(0); pos < size && ctx.Err() == nil; {
		batch, err := intactBatch(s, pos, size)
		if record.IsBadBatch(err) {
			_, found, findErr := s.Find(pos+1, size, func(record.Batch) bool { return true })
			if !found {
				return size - pos, findErr
			}
		}
		if err == nil {
			err = r.readBatch(batch)
		}
		if err != nil {
			return 0, fmt.Errorf("at byte %d: %w", pos, err)
		}
		pos += int64(len(batch))
	}
	return 0, nil
}

func intactBatch(s *record.Scanner, pos, size int64) (record.Batch, error) {
	if _, _, err := s.Check(pos, size); err != nil {
		return nil, err
	}
	return s.Batch(pos, size)
}

func (r *replay) readBatch(b record.Batch) error {
	if b.BaseOffset() > r.next {
		return fmt.Errorf("the records from offset %d to %d are missing", r.next, b.BaseOffset()-1)
	}
	for rec, err := range b.Records() {
		switch {
		case err != nil:
		case rec.Offset < r.next: // The snapshot already includes this record.
		case b.IsControl():
			err = r.readControl(rec.Key)
		default:
			err = r.readValue(rec.Value, position{rec.Offset, b.LeaderEpoch(), b.MaxTimestamp()})
		}
		if err != nil {
			return err
		}
	}
	r.next = max(r.next, b.NextOffset())
	return nil
}

func (r *replay) readControl(key []byte) error {
	_, kind, err := record.ParseControlKey(key)
	switch kind {
	case record.ControlSnapshotHeader:
		r.inSnapshot = true
	case record.ControlSnapshotFooter:
		r.inSnapshot = false
	}
	return err
}

func (r *replay) readValue(value []byte, at position) error {
	parsed, err := metadata.Parse(value)
	if err != nil {
		return err
	}
	if err := r.txn.Add(parsed.Record, r.apply); err != nil || r.txn.IsOpen() {
		return err
	}
	r.applied = at
	return nil
}

func (r *replay) apply(rec metadata.Record) error {
	switch rec := rec.(type) {
	case *metadata.RegisterBrokerRecord:
		r.cordonsKnown[rec.BrokerID] = rec.CordonedLogDirs != nil
	case *metadata.BrokerRegistrationChangeRecord:
		if rec.CordonedLogDirs != nil {
			r.cordonsKnown[rec.BrokerID] = true
		}
	}
	return r.delta.Apply(rec)
}
