package convert

import (
	"fmt"

	"gregor/internal/protocol/record"
)

// maxWrapperBytes is the uncompressed size at which a batch continues in another wrapper message.
const maxWrapperBytes = 1 << 20

// setWriter builds the converted records of one partition.
type setWriter struct {
	Target
	room int // the memory that is reserved for out
	out  []byte
	full bool // a message did not fit, so no later one may follow

	// These fields describe the batch that is being converted.
	format   record.MessageFormat
	codec    record.Codec
	maxBytes int // the limit for out, which only the first message may exceed
	wrapper  wrapper
}

// wrapper collects the messages that are compressed together.
type wrapper struct {
	set          []byte
	maxBytes     int
	first, last  int64 // offsets
	maxTimestamp int64
}

// add converts one batch. After an error, nothing of the batch is in w.out.
func (w *setWriter) add(b record.Batch, limit limits) error {
	switch {
	case w.Magic == record.Magic:
		return w.addBatch(b, limit)
	case b.IsControl() || b.NumRecords() == 0:
		return nil
	case b.Codec() == record.Zstd:
		return fmt.Errorf("%w: message format %d has no zstd", record.ErrUnsupportedCodec, w.Magic)
	}
	start := len(w.out)
	oversized := start == 0 && len(b) > w.HardLimit
	w.format = record.MessageFormat{Magic: w.Magic, LogAppendTime: b.HasLogAppendTime()}
	w.codec = b.Codec()
	w.maxBytes = min(w.MaxBytes, w.room)
	w.wrapper = wrapper{maxBytes: maxWrapperBytes}
	if oversized {
		// A wrapper of half the limit fits even if compression makes it larger.
		w.wrapper.maxBytes = min(w.HardLimit/2, maxWrapperBytes)
	} else if start == 0 {
		w.maxBytes = w.room
	}
	err := w.addRecords(b, limit)
	w.wrapper.set = nil // uncompressed bytes must not outlast the slot
	if err != nil {
		w.out = w.out[:start]
	} else if oversized && len(w.out) > w.HardLimit {
		w.out = w.out[:w.HardLimit]
		w.full = true
	}
	return err
}

func (w *setWriter) addRecords(b record.Batch, limit limits) error {
	for r, err := range b.RecordsLimited(limit.streamed, limit.held) {
		if err != nil {
			return err
		}
		if r.Offset < w.Offset {
			continue
		}
		if w.OldCommits {
			r.Value = oldCommit(r.Key, r.Value)
		}
		if w.codec != record.None {
			err = w.wrap(r)
		} else if w.fits(w.format.Size(&r)) {
			w.out = w.format.Append(w.out, &r)
		}
		if err != nil || w.full {
			return err
		}
	}
	return w.closeWrapper()
}

// fits reports whether size more bytes may be added. If not, it marks w as full.
func (w *setWriter) fits(size int) bool {
	w.full = len(w.out) > 0 && len(w.out)+size > w.maxBytes
	return !w.full
}

// wrap adds a record to the open wrapper.
func (w *setWriter) wrap(r record.Record) error {
	open := &w.wrapper
	if len(open.set)+w.format.Size(&r) > open.maxBytes {
		if err := w.closeWrapper(); err != nil || w.full {
			return err
		}
	}
	if len(open.set) == 0 {
		open.first = r.Offset
		open.maxTimestamp = r.Timestamp
	}
	open.last = r.Offset
	open.maxTimestamp = max(open.maxTimestamp, r.Timestamp)
	if w.Magic == 1 { // inner offsets are relative (KIP-31)
		r.Offset -= open.first
	}
	open.set = w.format.Append(open.set, &r)
	return nil
}

// closeWrapper compresses the open wrapper, and adds it to w.out if it fits.
func (w *setWriter) closeWrapper() error {
	open := &w.wrapper
	if len(open.set) == 0 {
		return nil
	}
	longer, err := w.format.AppendWrapper(w.out, w.codec, open.set, open.last, open.maxTimestamp)
	open.set = open.set[:0]
	if err == nil && w.fits(len(longer)-len(w.out)) {
		w.out = longer
	}
	return err
}

// addBatch adds a batch of __consumer_offsets for a client that reads batches.
func (w *setWriter) addBatch(b record.Batch, limit limits) error {
	b, err := withOldCommits(b, limit.held)
	w.maxBytes = w.room
	if err == nil && w.fits(len(b)) {
		w.out = append(w.out, b...)
	}
	return err
}
