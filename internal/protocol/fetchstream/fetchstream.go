// Package fetchstream encodes the tagged field that turns a follower's fetch session into a stream.
// The follower then keeps several Fetch requests waiting, and the leader answers each from where it
// last sent. docs/decisions/0047-replication-as-a-stream.md gives the rules, and why they are safe.
//
// Apache Kafka ignores the field. A session is a stream only if its first request and its first
// response both have it.
package fetchstream

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/tagged"
	"gregor/internal/protocol/wire"
)

// MaxDepth is the most Fetch requests that a follower keeps waiting at a leader.
const MaxDepth = 32

// Mode says what a follower means by the position of one partition.
type Mode uint8

const (
	// Step asks for one answer with records, as in Kafka.
	Step Mode = iota
	// Open asks for all records from the position on, in as many answers as that takes.
	Open
	// Confirm only says how far the follower has come. The leader goes on from where it last sent.
	Confirm
)

// Request is the stream's field of a Fetch request.
type Request struct {
	// Depth is how many requests the leader may keep waiting, from 1 to MaxDepth. The leader
	// answers older requests at once.
	Depth int
	// Unanswered counts the earlier requests of the session whose responses the follower has not
	// handled yet.
	Unanswered int
	// RoundTrip is the time to the leader and back, as the follower has measured it.
	RoundTrip time.Duration
	// IdleWait is how long a request may wait while nothing changes, or 0 for MaxWaitMillis.
	IdleWait time.Duration
	// Modes has a Mode for each partition of the request, in the order of the request.
	Modes []byte
}

const requestBytes = 1 + 1 + 4 + 4

// Append appends the content of the field to dst.
func (r *Request) Append(dst []byte) []byte {
	dst = append(dst, byte(r.Depth), byte(r.Unanswered))
	dst = appendDuration(dst, r.RoundTrip)
	dst = appendDuration(dst, r.IdleWait)
	return append(dst, r.Modes...)
}

// RequestOf returns the stream's field of a request. Modes points into the request. ok is false if
// the field is missing, or does not fit the request.
func RequestOf(req *kmsg.FetchRequest) (r Request, ok bool) {
	b, _ := tagged.Value(&req.UnknownTags, wire.FetchStreamTag)
	partitions := 0
	for i := range req.Topics {
		partitions += len(req.Topics[i].Partitions)
	}
	if len(b) != requestBytes+partitions {
		return Request{}, false
	}
	return Request{
		Depth:      min(max(int(b[0]), 1), MaxDepth),
		Unanswered: int(b[1]),
		RoundTrip:  readDuration(b[2:]),
		IdleWait:   readDuration(b[6:]),
		Modes:      b[requestBytes:],
	}, true
}

// Response is the stream's field of a Fetch response.
type Response struct {
	// Newer counts the later requests that the leader had seen when it built the response. The
	// response reflects their positions too.
	Newer int
	// Held is how long ago the newest of the seen requests had arrived.
	Held time.Duration

	from []byte
}

const responseBytes = 1 + 4

// AppendResponse begins the content of a response's field. The caller must then call AppendFrom for
// each partition of the response.
func AppendResponse(dst []byte, newer int, held time.Duration) []byte {
	return appendDuration(append(dst, byte(newer)), held)
}

// AppendFrom appends the offset from which the leader has read the next partition of the response.
func AppendFrom(dst []byte, offset int64) []byte {
	return binary.BigEndian.AppendUint64(dst, uint64(offset))
}

// From returns the offset from which the leader has read the partition with the given index in the
// response.
func (r *Response) From(index int) int64 { return int64(binary.BigEndian.Uint64(r.from[8*index:])) }

// ResponseOf returns the stream's field of a response. ok is false if the field is missing, or does
// not fit the response.
func ResponseOf(resp *kmsg.FetchResponse) (r Response, ok bool) {
	b, _ := tagged.Value(&resp.UnknownTags, wire.FetchStreamTag)
	partitions := 0
	for i := range resp.Topics {
		partitions += len(resp.Topics[i].Partitions)
	}
	if len(b) != responseBytes+8*partitions {
		return Response{}, false
	}
	return Response{Newer: int(b[0]), Held: readDuration(b[1:]), from: b[responseBytes:]}, true
}

// appendDuration appends a duration in microseconds, as four bytes.
func appendDuration(dst []byte, d time.Duration) []byte {
	return binary.BigEndian.AppendUint32(dst, uint32(min(max(d.Microseconds(), 0), math.MaxUint32)))
}

func readDuration(b []byte) time.Duration {
	return time.Duration(binary.BigEndian.Uint32(b)) * time.Microsecond
}
