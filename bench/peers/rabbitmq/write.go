package rabbitmq

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"gregor/bench/load"
	"gregor/bench/peers/drive"
)

// Write is a producer workload for RabbitMQ streams. Each request publishes PerRequest records to
// one stream, and the streams are used in round-robin order.
type Write struct {
	drive.Load
	Streams
	// Batched sends a request's records as one "sub-entry batch", RabbitMQ's equivalent of a Kafka
	// record batch. The server stores and confirms it as a unit.
	Batched bool
	Record  []byte // the content of each record; a timestamp replaces the first eight bytes
}

// Run makes the load until its time is over.
func (p Write) Run(ctx context.Context) (load.Result, error) {
	p.Bytes = p.PerRequest * len(p.Record)
	return p.Load.Run(ctx, p.open)
}

func (p Write) open(ctx context.Context, id int) (drive.Writer, error) {
	c, err := dialStreams(ctx, p.Addr)
	if err != nil {
		return nil, err
	}
	w := &streamWriter{streams: c, load: p, first: id, each: p.PerRequest}
	if p.Batched {
		w.each = 1
	}
	w.slots = drive.NewSlots(p.Slots(), w.each)
	for partition := range p.Partitions {
		// The publishers have no name, so the server does not deduplicate their records.
		if err := c.call(streamDeclarePublisher, text(text([]byte{byte(partition)}, ""), p.name(partition))); err != nil {
			return nil, errors.Join(err, c.Close())
		}
		w.frames = append(w.frames, p.frame(partition))
	}
	c.Queue(p.Load)
	return w, nil
}

// publish is an encoded publish request.
type publish struct {
	bytes   []byte
	numbers []int // the byte position of each entry's publishing id
	records []int // the byte position of each record
}

func (p Write) frame(partition int) (f publish) {
	entries := p.PerRequest
	if p.Batched {
		entries = 1
	}
	f.bytes = u32(append(command(nil, streamPublish, nil), byte(partition)), entries)
	for range entries {
		f.numbers = append(f.numbers, len(f.bytes))
		f.bytes = u64(f.bytes, 0)
		if p.Batched {
			const batch, uncompressed = 0x80, 0
			size := p.PerRequest * (4 + len(p.Record))
			f.bytes = u32(u32(u16(append(f.bytes, batch|uncompressed), p.PerRequest), size), size)
		}
		for range p.PerRequest / entries {
			f.bytes = u32(f.bytes, len(p.Record))
			f.records = append(f.records, len(f.bytes))
			f.bytes = append(f.bytes, p.Record...)
		}
	}
	binary.BigEndian.PutUint32(f.bytes, uint32(len(f.bytes)-4))
	return f
}

type streamWriter struct {
	*streams
	load   Write
	first  int // the stream of the first request, which differs between connections
	each   int // entries per request
	sent   int // the number of requests sent
	frames []publish
	slots  *drive.Slots
}

func (w *streamWriter) Send(due time.Time) error {
	f := w.frames[(w.first+w.sent)%len(w.frames)]
	for i, at := range f.numbers {
		binary.BigEndian.PutUint64(f.bytes[at:], uint64(w.sent*w.each+i))
	}
	w.sent++
	for _, at := range f.records {
		binary.BigEndian.PutUint64(f.bytes[at:], uint64(due.UnixNano()))
	}
	return w.streams.Send(f.bytes)
}

func (w *streamWriter) Wait() error {
	for !w.slots.Done() {
		id, p, err := w.next()
		if err != nil {
			return err
		}
		if id != streamConfirm || len(p) < 5 {
			return fmt.Errorf("command %#x in place of a confirm", id)
		}
		for at := 5; at+8 <= len(p); at += 8 {
			w.slots.Acknowledged(int(binary.BigEndian.Uint64(p[at:]))/w.each, 1)
		}
	}
	return nil
}
