package datapath

import (
	"encoding/binary"
	"slices"

	"gregor/internal/protocol/record"
)

// These are the byte positions of the fields in a batch header.
const (
	atBaseOffset = 0
	atLength     = 8
	atMagic      = 16
	atCRC        = 17
	atAttributes = 21
	atLastDelta  = 23
	atMaxTime    = 35
	atProducerID = 43
	atSequence   = 53
	atCount      = 57
)

func put16(at int, v int16) func(record.Batch) {
	return func(b record.Batch) { binary.BigEndian.PutUint16(b[at:], uint16(v)) }
}

func put32(at int, v int32) func(record.Batch) {
	return func(b record.Batch) { binary.BigEndian.PutUint32(b[at:], uint32(v)) }
}

func put64(at int, v int64) func(record.Batch) {
	return func(b record.Batch) { binary.BigEndian.PutUint64(b[at:], uint64(v)) }
}

// batchesScene sends Produce requests with malformed record data, such as half a batch, two
// batches, or a batch header that contradicts the records.
func batchesScene(s *script) {
	topic := s.topic("t", produceTo+1)
	try := func(what string, records []byte) {
		s.t.Helper()
		s.everyProduce(what, func(v int16) string { return s.produce(v, -1, to{topic, int32(v), slices.Clone(records)}) })
	}
	try("empty records", []byte{})
	try("a few bytes", []byte{1, 2, 3})
	try("half a batch", plain(3)[:70])
	try("a batch and a few bytes", append(plain(1), 0, 0, 0))
	try("a batch and half of one", append(plain(1), plain(1)[:65]...))
	try("two batches", append(plain(1), plain(2)...))
	try("magic 0", legacy(0))
	try("magic 1", legacy(1))
	try("two of magic 1", append(legacy(1), legacy(1)...))
	for _, codec := range []record.Codec{record.None, record.Gzip} {
		of := func() record.Batch { return records(3, record.BuilderOptions{Codec: codec}) }
		try("magic 3, "+codec.String(), changed(of(), func(b record.Batch) { b[atMagic] = 3 }))
		try("a broken checksum, "+codec.String(), func() []byte { b := of(); b[atCRC]++; return b }())
		try("a negative length, "+codec.String(), func() []byte { b := of(); put32(atLength, -5)(b); return b }())
		try("too small a length, "+codec.String(), func() []byte { b := of(); put32(atLength, 10)(b); return b }())
		try("a length that ends in the header, "+codec.String(), func() []byte { b := of(); put32(atLength, 30)(b); return b }())
		try("too large a length, "+codec.String(), func() []byte { b := of(); put32(atLength, 1<<20)(b); return b }())
		try("a count too high, "+codec.String(), changed(of(), put32(atCount, 4)))
		try("a count too low, "+codec.String(), changed(of(), put32(atCount, 2)))
		try("no count, "+codec.String(), changed(of(), put32(atCount, 0)))
		try("a negative count, "+codec.String(), changed(of(), put32(atCount, -1)))
		try("a last offset too high, "+codec.String(), changed(of(), put32(atLastDelta, 3)))
		try("a last offset before the first, "+codec.String(), changed(of(), put32(atLastDelta, -2)))
		try("count and last offset too high, "+codec.String(), changed(changed(of(), put32(atCount, 4)), put32(atLastDelta, 3)))
		try("count and last offset too low, "+codec.String(), changed(changed(of(), put32(atCount, 2)), put32(atLastDelta, 1)))
		try("a wrong largest time, "+codec.String(), changed(of(), put64(atMaxTime, 5)))
		try("an unknown codec, "+codec.String(), changed(of(), put16(atAttributes, 5)))
		try("append time by the client, "+codec.String(), changed(of(), put16(atAttributes, int16(codec)|record.AttrLogAppendTime)))
		try("a delete horizon by the client, "+codec.String(), changed(of(), put16(atAttributes, int16(codec)|record.AttrDeleteHorizon)))
		try("unknown attributes, "+codec.String(), changed(of(), put16(atAttributes, int16(codec)|0x400)))
		try("a control batch, "+codec.String(), records(1, record.BuilderOptions{Codec: codec, Control: true}))
		try("a producer id without a sequence, "+codec.String(), changed(of(), put64(atProducerID, 77)))
		try("a sequence without a producer id, "+codec.String(), changed(of(), put32(atSequence, 5)))
	}
	try("another codec than the header says",
		changed(records(3, record.BuilderOptions{Codec: record.Gzip}), put16(atAttributes, int16(record.LZ4))))
	try("a codec that is not there", changed(plain(3), put16(atAttributes, int16(record.Gzip))))
	s.everyFetch("what is left of it", func(v int16) string { return s.fetch(v, from{topic: topic, partition: 13}) })
	for _, codec := range codecs {
		topic = s.topic("behind-"+codec.String(), produceTo+1)
		b := append(records(3, record.BuilderOptions{Codec: codec}), 0, 0, 0, 0)
		try("bytes behind the records, "+codec.String(), changed(b, put32(atLength, int32(len(b)-12))))
	}
}

// legacy returns an encoded message of format 0 or 1.
func legacy(magic byte) []byte {
	m := make([]byte, 12, 64)
	m = append(m, 0, 0, 0, 0, magic, 0)
	if magic == 1 {
		m = binary.BigEndian.AppendUint64(m, made)
	}
	m = binary.BigEndian.AppendUint32(m, 0xffffffff)
	m = append(binary.BigEndian.AppendUint32(m, 1), 'v')
	binary.BigEndian.PutUint32(m[8:], uint32(len(m)-12))
	binary.BigEndian.PutUint32(m[12:], crcIEEE(m[16:]))
	return m
}

// recordOffsets sends batches with unusual offsets, such as a nonzero base offset or gaps between
// the records.
func recordOffsets(s *script) {
	for _, codec := range codecs {
		topic := s.topic(codec.String(), produceTo+1)
		try := func(what string, b record.Batch) {
			s.t.Helper()
			s.everyProduce(what+", "+codec.String(), func(v int16) string { return s.produce(v, -1, to{topic, int32(v), slices.Clone(b)}) })
		}
		try("from offset 7", records(2, record.BuilderOptions{Codec: codec, BaseOffset: 7}))
		try("from offset -7", func() record.Batch {
			b := records(2, record.BuilderOptions{Codec: codec})
			put64(atBaseOffset, -7)(b)
			return b
		}())
		at := func(offsets ...int64) record.Batch {
			b := record.NewBuilder(record.BuilderOptions{Codec: codec})
			for _, o := range offsets {
				b.AppendRecord(record.Record{Offset: o, Timestamp: made, Value: []byte("v")})
			}
			n := int32(len(offsets))
			return changed(changed(b.Build(), put32(atLastDelta, n-1)), put32(atCount, n))
		}
		try("deltas from 1", at(1, 2))
		try("deltas with a gap", at(0, 5))
		try("deltas and last offset from 1", changed(at(1, 2), put32(atLastDelta, 2)))
		s.every(12, 12, "Fetch them", func(v int16) string { return s.fetch(v, from{topic: topic, partition: 13}) })
	}
}
