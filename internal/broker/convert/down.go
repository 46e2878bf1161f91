package convert

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"time"

	"gregor/internal/protocol/record"
)

const (
	// MaxResponseBytes is the size at which a response of converted records is full.
	MaxResponseBytes = 8 << 20

	// A partition is read in pieces of usualReadBytes, or of smallReadBytes if the budget is tight.
	// A response's first small piece never waits for the budget. It needs no more memory than the
	// connection's other buffers.
	usualReadBytes = 1 << 20
	smallReadBytes = 32 << 10

	// MaxGrowth limits a result to this multiple of the stored bytes. The smallest record has 7
	// bytes in a batch, and 34 as a message.
	MaxGrowth = 5

	// Each compressed batch queues for a slot. A response that has records ends after it has waited
	// for maxWait in all, so that the client does not time out.
	maxWait = 250 * time.Millisecond
)

// ErrRead means that the stored batches could not be read.
var ErrRead = errors.New("cannot read the records to convert")

// Stored is a range of whole batches of a log.
type Stored interface {
	io.ReaderAt
	Len() int
}

// Target describes what a consumer wants from one partition.
type Target struct {
	// Magic is the format. With record.Magic, only OldCommits changes the records.
	Magic int8
	// Offset is the fetch offset. Messages below it are left out.
	Offset int64
	// MaxBytes limits the result. As in Kafka, the messages of the first batch may exceed it.
	MaxBytes int
	// HardLimit limits the result if the first batch is stored with more bytes than that. If not
	// even one message fits, the result is the front of that message. Clients from before KIP-74
	// then raise their limit, or report that the message is too large.
	HardLimit int
	// OldCommits is set for __consumer_offsets, to encode committed offsets as Kafka 3 does.
	OldCommits bool
	// BytesAhead is the size of the records that the response already has.
	BytesAhead int
}

// Result is the converted records of one partition.
type Result struct {
	Bytes []byte
	// Release must be called when Bytes is no longer needed. It is nil if Bytes is empty.
	Release func()
	// SkipTo is set if the batches have nothing for this consumer. It is the offset after them.
	SkipTo int64
}

// IsTight reports whether memory is so short that a response gets records of only one partition.
func (c *Converter) IsTight() bool { return c.budget.isTight() }

// ReadBytes returns how many bytes of a partition the caller should read for Down.
func (c *Converter) ReadBytes() int {
	if c.budget.isTight() {
		return smallReadBytes
	}
	return usualReadBytes
}

// Down converts stored batches, or as many of their records as fit. It returns an error only if the
// error comes before the first record to send; otherwise the client's next fetch meets that error.
//
// Only the first records of a response wait for memory. Further partitions get an empty result if
// the budget is tight, because responses that wait while they hold memory could block each other.
func (c *Converter) Down(client *Client, stored Stored, target Target) (Result, error) {
	if client.Context.Err() != nil {
		return Result{}, errCanceled
	}
	if target.BytesAhead > 0 && (c.budget.isTight() || client.waited > maxWait) {
		return Result{}, nil
	}
	size := stored.Len()
	room := min(MaxGrowth*max(size, smallReadBytes), MaxResponseBytes)
	lease, err := c.budget.take(client, size+max(room, size), target.BytesAhead == 0 && size > smallReadBytes)
	if err != nil {
		return Result{}, err
	}
	w := setWriter{Target: target, room: room}
	next, err := c.convertAll(client, stored, &w)
	if len(w.out) == 0 {
		lease.release()
		return Result{SkipTo: next}, err
	}
	if cap(w.out) > 2*len(w.out) {
		w.out = bytes.Clone(w.out)
	}
	lease.resize(cap(w.out))
	return Result{Bytes: w.out, Release: lease.release}, nil
}

// StartSending starts the client's time to read a response with size bytes of records.
func (c *Converter) StartSending(client *Client, size int) {
	c.budget.allow(client, sendGrace+time.Duration(size)*time.Second/slowestBytesPerSecond)
}

// convertAll adds batches to w until w is full. It returns the offset after the last batch that it
// has converted completely.
func (c *Converter) convertAll(client *Client, stored Stored, w *setWriter) (next int64, err error) {
	batches := make([]byte, stored.Len())
	if n, err := stored.ReadAt(batches, 0); n < len(batches) {
		return 0, fmt.Errorf("%w: %w", ErrRead, err)
	}
	w.out = make([]byte, 0, min(len(batches)+len(batches)/3, w.room))
	for len(batches) > 0 && (len(w.out) == 0 || client.waited <= maxWait) {
		var b record.Batch
		if b, batches, err = record.Next(batches); err != nil {
			return next, err
		}
		if err := b.CheckCRC(); err != nil {
			return next, err
		}
		err = c.run(client, b.Codec(), len(b), func(limit limits) error { return w.add(b, limit) })
		if err != nil || w.full {
			return next, err
		}
		next = b.NextOffset()
	}
	return next, nil
}
