package load

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/record"
)

// Events holds the records of one batch. Each is about 200 bytes of JSON, and they are compressed
// in the same framing as by the Java client. The broker's own compression code is not used, so that
// changes to the broker cannot change the benchmark's load.
type Events struct {
	Count   int
	Bytes   int // the size before compression
	codec   record.Codec
	payload []byte
}

// NewEvents generates about sizeBytes of records. They are the same for every server.
func NewEvents(codec record.Codec, sizeBytes int) (Events, error) {
	const halfRecord = 110
	random := rand.New(rand.NewPCG(1, 1))
	var plain []byte
	count := 0
	for ; count == 0 || len(plain)+halfRecord < sizeBytes; count++ {
		r := kmsg.Record{OffsetDelta: int32(count), Key: make([]byte, 8), Value: event(random)}
		r.Length = int32(len(r.AppendTo(nil)) - 1) // exclude the one byte that encodes Length while it is 0
		plain = r.AppendTo(plain)
	}
	payload, err := compressLikeJava(codec, plain)
	return Events{Count: count, Bytes: len(plain), codec: codec, payload: payload}, err
}

func event(r *rand.Rand) []byte {
	const format = `{"id":"%016x","user":%d,"event":%q,"amount":%d.%02d,"currency":"EUR","page":"/shop/items/%d",` +
		`"agent":"Mozilla/5.0 (X11; Linux x86_64)","region":"eu-%d"}`
	kinds := []string{"created", "paid", "shipped", "returned", "viewed", "clicked", "searched", "cancelled"}
	return fmt.Appendf(nil, format, r.Uint64(), r.IntN(1e6), kinds[r.IntN(len(kinds))], r.IntN(500), r.IntN(100), r.IntN(5000), r.IntN(4))
}

// Batch returns the batch of a producer without idempotence.
func (e Events) Batch(at time.Time) []byte { return e.appendBatch(nil, at, record.NoProducerID, -1) }

func (e Events) appendBatch(to []byte, at time.Time, producerID int64, sequence int32) []byte {
	b := kmsg.RecordBatch{
		Length: int32(record.HeaderSize - record.LogOverhead + len(e.payload)), PartitionLeaderEpoch: -1, Magic: record.Magic,
		Attributes: int16(e.codec), LastOffsetDelta: int32(e.Count - 1), FirstTimestamp: at.UnixMilli(), MaxTimestamp: at.UnixMilli(),
		ProducerID: producerID, FirstSequence: sequence, NumRecords: int32(e.Count), Records: e.payload,
	}
	if producerID == record.NoProducerID {
		b.ProducerEpoch = -1
	}
	b.CRC = int32(record.Batch(b.AppendTo(to)[len(to):]).ComputeCRC())
	return b.AppendTo(to)
}

func compressLikeJava(codec record.Codec, plain []byte) ([]byte, error) {
	var out bytes.Buffer
	var err error
	switch codec {
	case record.None:
		return plain, nil
	case record.Snappy:
		return xerialSnappy(plain), nil
	case record.Gzip:
		err = writeAndClose(gzip.NewWriter(&out), plain)
	case record.LZ4:
		w := lz4.NewWriter(&out)
		err = errors.Join(w.Apply(lz4.BlockSizeOption(lz4.Block64Kb), lz4.ChecksumOption(false)), writeAndClose(w, plain))
	case record.Zstd:
		err = zstdStream(&out, plain)
	}
	return out.Bytes(), err
}

func writeAndClose(w io.WriteCloser, b []byte) error {
	_, err := w.Write(b)
	return errors.Join(err, w.Close())
}

// xerialSnappy writes a header, and blocks of 32 KiB with their lengths.
func xerialSnappy(plain []byte) []byte {
	out := []byte("\x82SNAPPY\x00\x00\x00\x00\x01\x00\x00\x00\x01")
	for part := range slices.Chunk(plain, 32<<10) {
		block := s2.EncodeSnappy(nil, part)
		out = binary.BigEndian.AppendUint32(out, uint32(len(block)))
		out = append(out, block...)
	}
	return out
}

// zstdStream writes a frame with a window of 2 MiB. The flush keeps the content's size out of its
// header.
func zstdStream(out io.Writer, plain []byte) error {
	w, err := zstd.NewWriter(out, zstd.WithWindowSize(2<<20), zstd.WithEncoderCRC(false), zstd.WithEncoderConcurrency(1))
	if err != nil {
		return err
	}
	_, err = w.Write(plain)
	return errors.Join(err, w.Flush(), w.Close())
}
