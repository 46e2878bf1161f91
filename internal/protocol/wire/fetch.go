package wire

import (
	"encoding/binary"
	"fmt"
	"io"
)

// Range holds the records of one partition in a response, usually as a byte range of a segment
// file. Close is called exactly once.
type Range interface {
	Len() int
	// InMemory reports whether the bytes are in memory rather than in a file. For example, records
	// from the remote store are in memory.
	InMemory() bool
	io.ReaderAt
	// WriteTo writes the bytes. If w is a socket (syscall.Conn), it does so without copying them to
	// user memory (sendfile).
	WriteTo(w io.Writer) (int64, error)
	Close()
}

// Part is one piece of an encoded Fetch response: a partition's records, followed by the encoded
// fields up to the next records.
type Part struct {
	Range Range
	After []byte
	cut   int // the position in the encoded bytes at which Range is inserted
}

// FetchResponse is a Fetch response of versions 0 to 18. Unlike kmsg.FetchResponse, it can refer to
// records in files without loading them into memory.
type FetchResponse struct {
	Version    int16
	ThrottleMs int32
	ErrorCode  int16 // ErrorCode is the error of the fetch session, since version 7.
	SessionID  int32 // version 7 and up
	Topics     []FetchTopic
	// NodeEndpoint lists the addresses of the brokers named in FetchPartition.CurrentLeader. It
	// exists since version 16 (KIP-951).
	NodeEndpoint []FetchNode
	// Stream is the content of the field FetchStreamTag, or nil. It needs version 12.
	Stream []byte
}

// FetchStreamTag is the tagged field of Fetch requests and responses that package fetchstream
// fills.
const FetchStreamTag = 26590

// FetchTopic is one topic of a Fetch response. The topic is identified by name up to version 12,
// and by id from version 13.
type FetchTopic struct {
	Topic      string
	TopicID    [16]byte
	Partitions []FetchPartition
}

// FetchPartition is the response for one partition. Offsets are -1 if there is an error.
type FetchPartition struct {
	Partition        int32
	ErrorCode        int16
	HighWatermark    int64
	LastStableOffset int64
	LogStartOffset   int64 // version 5 and up
	// Aborted is nil for a read_uncommitted fetch, and is then encoded as a null array.
	Aborted              []AbortedTransaction
	PreferredReadReplica int32           // since version 11; -1 if there is no preferred replica
	Diverging            *EpochEnd       // version 12 and up
	CurrentLeader        *LeaderAndEpoch // version 12 and up
	Records              Range           // Records is nil if there are no records.
}

// AbortedTransaction identifies an aborted transaction and its first offset.
type AbortedTransaction struct{ ProducerID, FirstOffset int64 }

// EpochEnd is the DivergingEpoch of a Fetch response: the point at which the fetcher's log diverges
// from the leader's.
type EpochEnd struct {
	Epoch     int32
	EndOffset int64
}

// LeaderAndEpoch is the leader of a partition with its epoch.
type LeaderAndEpoch struct{ ID, Epoch int32 }

// FetchNode is the address of a leader.
type FetchNode struct {
	ID   int32
	Host string
	Port int32
	Rack *string
}

// Append encodes the response frame, without the records, and appends it to dst. The first result
// is the extended buffer.
//
// To send the response, first write the head result. Then, for each part, write Part.Range (the
// records) and Part.After (the encoded bytes that follow them). The head and all Part.After slices
// point into the extended buffer.
func (f *FetchResponse) Append(dst []byte, correlationID int32) (all, head []byte, parts []Part) {
	return f.appendTo(dst, nil, correlationID)
}

// Encode is like Append, but takes the buffer and the parts from a pool. The caller may give them
// back with [Pool.Put] and [Pool.PutParts].
func (f *FetchResponse) Encode(pool *Pool, correlationID int32) (all, head []byte, parts []Part) {
	const usualHeadBytes, usualTopicBytes, usualPartitionBytes = 64, 24, 48
	size, ranges := usualHeadBytes, 0
	for i := range f.Topics {
		t := &f.Topics[i]
		size += usualTopicBytes + len(t.Topic) + usualPartitionBytes*len(t.Partitions)
		for j := range t.Partitions {
			if t.Partitions[j].Records != nil {
				ranges++
			}
		}
	}
	return f.appendTo(pool.Get(size)[:0], pool.getParts(ranges), correlationID)
}

func (f *FetchResponse) appendTo(dst []byte, room []Part, correlationID int32) (all, head []byte, parts []Part) {
	w := fetchWriter{encoder: encoder{b: dst, flexible: f.Version >= 12}, version: f.Version, parts: room}
	start := len(dst)
	w.int32(0)
	w.int32(correlationID)
	w.noTags()
	w.response(f)
	size := len(w.b) - start - 4
	for i := range w.parts {
		size += w.parts[i].Range.Len()
	}
	binary.BigEndian.PutUint32(w.b[start:], uint32(size))
	end := len(w.b)
	for i := len(w.parts) - 1; i >= 0; i-- {
		p := &w.parts[i]
		p.After, end = w.b[p.cut:end], p.cut
	}
	return w.b, w.b[start:end], w.parts
}

// Inline copies a whole Fetch response, including its records, into one buffer that it obtains from
// get(). It returns nil if the records exceed the given limit in bytes. It does not close the
// ranges.
//
// For a few records, copying is faster than sendfile, because the response then needs only one
// write, which it can share with other responses.
func Inline(head []byte, parts []Part, limit int, get func(n int) []byte) ([]byte, error) {
	ranges, size := 0, len(head)
	for i := range parts {
		ranges += parts[i].Range.Len()
		size += len(parts[i].After)
	}
	if ranges > limit {
		return nil, nil
	}
	b := get(size + ranges)
	at := copy(b, head)
	for i := range parts {
		n := parts[i].Range.Len()
		if m, err := parts[i].Range.ReadAt(b[at:at+n], 0); m < n {
			return b, fmt.Errorf("read only %d of %d bytes from a range of a file: %w", m, n, err)
		}
		at += n
		at += copy(b[at:], parts[i].After)
	}
	return b, nil
}

// fetchWriter encodes a Fetch response without the records. It notes the byte positions at which
// the records of each partition must be inserted.
type fetchWriter struct {
	encoder
	version int16
	parts   []Part
}

func (w *fetchWriter) response(f *FetchResponse) {
	if w.version >= 1 {
		w.int32(f.ThrottleMs)
	}
	if w.version >= 7 {
		w.int16(f.ErrorCode)
		w.int32(f.SessionID)
	}
	w.arrayLen(len(f.Topics))
	for i := range f.Topics {
		t := &f.Topics[i]
		if w.version >= 13 {
			w.b = append(w.b, t.TopicID[:]...)
		} else {
			w.str(t.Topic)
		}
		w.arrayLen(len(t.Partitions))
		for j := range t.Partitions {
			w.partition(&t.Partitions[j])
		}
		w.noTags()
	}
	if w.flexible {
		w.responseTags(f)
	}
}

func (w *fetchWriter) responseTags(f *FetchResponse) {
	count := len(w.b)
	w.b = append(w.b, 0)
	if w.version >= 16 && len(f.NodeEndpoint) > 0 {
		w.b[count]++
		w.tag(0, func() { w.nodes(f.NodeEndpoint) })
	}
	if f.Stream != nil {
		w.b[count]++
		w.b = binary.AppendUvarint(w.b, FetchStreamTag)
		w.b = binary.AppendUvarint(w.b, uint64(len(f.Stream)))
		w.b = append(w.b, f.Stream...)
	}
}

func (w *fetchWriter) partition(p *FetchPartition) {
	w.int32(p.Partition)
	w.int16(p.ErrorCode)
	w.int64(p.HighWatermark)
	if w.version >= 4 {
		w.offsetsAndAborted(p)
	}
	if w.version >= 11 {
		w.int32(p.PreferredReadReplica)
	}
	n := 0
	if p.Records != nil {
		n = p.Records.Len()
	}
	w.arrayLen(n)
	if n > 0 {
		w.parts = append(w.parts, Part{Range: p.Records, cut: len(w.b)})
	} else if p.Records != nil {
		p.Records.Close()
	}
	if w.flexible {
		w.partitionTags(p)
	}
}

func (w *fetchWriter) offsetsAndAborted(p *FetchPartition) {
	w.int64(p.LastStableOffset)
	if w.version >= 5 {
		w.int64(p.LogStartOffset)
	}
	if p.Aborted == nil {
		w.arrayLen(-1)
	} else {
		w.arrayLen(len(p.Aborted))
	}
	for _, a := range p.Aborted {
		w.int64(a.ProducerID)
		w.int64(a.FirstOffset)
		w.noTags()
	}
}

func (w *fetchWriter) partitionTags(p *FetchPartition) {
	n := byte(0)
	if p.Diverging != nil {
		n++
	}
	if p.CurrentLeader != nil {
		n++
	}
	w.b = append(w.b, n)
	if d := p.Diverging; d != nil {
		w.b = append(w.b, 0, 13) // Tag 0 has 13 bytes: an int32, an int64 and an empty tag section.
		w.int32(d.Epoch)
		w.int64(d.EndOffset)
		w.noTags()
	}
	if l := p.CurrentLeader; l != nil {
		w.b = append(w.b, 1, 9)
		w.int32(l.ID)
		w.int32(l.Epoch)
		w.noTags()
	}
}

func (w *fetchWriter) nodes(nodes []FetchNode) {
	w.arrayLen(len(nodes))
	for _, n := range nodes {
		w.int32(n.ID)
		w.str(n.Host)
		w.int32(n.Port)
		w.nullableStr(n.Rack)
		w.noTags()
	}
}
