package load

import (
	"context"
	"encoding/binary"
	"errors"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// Produce is a generator of Produce requests. Each request has one batch for one partition, and the
// partitions are used in round-robin order.
type Produce struct {
	Addrs    []string // the leader's address for each partition
	Dial     Dialer   // nil: DialTCP
	Topic    string
	Acks     int16
	Batch    []byte
	PerBatch int // records in Batch
	Conns    int // connections to each leader
	InFlight int // the maximum requests in flight per connection; ignored with PerSecond
	// PerSecond is the request rate of all connections together. Requests are sent on schedule,
	// regardless of replies. If it is 0, they are sent as fast as replies arrive.
	PerSecond int
	// Spin busy-polls for replies when PerSecond is set, so that the client's wakeup does not count
	// as server latency. It occupies one processor.
	Spin   bool
	Count  int // the maximum requests per connection; 0 means no limit
	Warmup time.Duration
	Time   time.Duration
	Began  func() // called when Warmup is over, if set
	Ended  func() // called when Time is over
}

// Result holds the measurements of a load run, excluding the warm-up.
type Result struct {
	Requests, Records, Bytes int64
	Elapsed                  time.Duration
	// Latency holds request latencies in nanoseconds. They count from when a request was due, so a
	// stall counts for every request that it delays.
	Latency *hdrhistogram.Histogram
}

// PerSecond is the rate of requests.
func (r Result) PerSecond() float64 { return float64(r.Requests) / r.Elapsed.Seconds() }

// Quantile returns the latency at percentile q, such as 99.
func (r Result) Quantile(q float64) time.Duration {
	return time.Duration(r.Latency.ValueAtQuantile(q))
}

// Add merges the result of a load that ran concurrently.
func (r *Result) Add(o Result) {
	r.Requests += o.Requests
	r.Records += o.Records
	r.Bytes += o.Bytes
	r.Elapsed = max(r.Elapsed, o.Elapsed)
	if r.Latency == nil {
		r.Latency = NewHistogram()
	}
	r.Latency.Merge(o.Latency)
}

// NewHistogram returns a histogram for times from a microsecond to a minute, with three significant
// digits.
func NewHistogram() *hdrhistogram.Histogram {
	return hdrhistogram.New(int64(time.Microsecond), int64(time.Minute), 3)
}

// Run makes the load until its time is over.
func (p *Produce) Run(ctx context.Context) (Result, error) {
	both, err := Run(ctx, p, nil)
	return both.Produced, err
}

// recordTime records a time, clamped to the histogram's maximum.
func recordTime(h *hdrhistogram.Histogram, ns int64) {
	_ = h.RecordValue(min(max(ns, 1), h.HighestTrackableValue()))
}

func (p *Produce) frame(partition int32) []byte {
	b := appendHeader(nil, 0, 8)
	b = append(b, 0xff, 0xff) // no transactional id
	b = binary.BigEndian.AppendUint16(b, uint16(p.Acks))
	b = binary.BigEndian.AppendUint32(b, 30_000)
	b = binary.BigEndian.AppendUint32(b, 1)
	b = appendString(b, p.Topic)
	b = binary.BigEndian.AppendUint32(b, 1)
	b = binary.BigEndian.AppendUint32(b, uint32(partition))
	b = binary.BigEndian.AppendUint32(b, uint32(len(p.Batch)))
	return finish(append(b, p.Batch...))
}

// produced decodes a Produce v8 reply for one partition. body excludes the correlation id.
func produced(body []byte) (partition int32, offset int64, err error) {
	// The body starts with these fields: topic count, topic name, partition count, partition index,
	// error code and base offset.
	short := errors.New("a reply that is too short")
	if len(body) < 6 {
		return 0, 0, short
	}
	at := 4 + 2 + int(binary.BigEndian.Uint16(body[4:])) + 4
	if len(body) < at+4+2+8 {
		return 0, 0, short
	}
	partition, offset = int32(binary.BigEndian.Uint32(body[at:])), int64(binary.BigEndian.Uint64(body[at+6:]))
	return partition, offset, errorOf("produce", binary.BigEndian.Uint16(body[at+4:]))
}

// block holds a connection's pre-encoded Produce requests, one for each partition, which the
// connection sends in a cycle. The bytes never change: responses arrive in request order, so all
// requests can use the same correlation id.
type block struct {
	frame  int // the size of each frame
	period int // the number of bytes after which the frames repeat
	bytes  []byte
	file   *sendFile // a copy for sendfile if the frames are large, or nil
}

// block encodes one Produce request for each partition, back to back. It then continues the cycle
// for InFlight more requests, so that a single write can send InFlight requests starting at any
// partition.
func (p *Produce) block(partitions []int32) (*block, error) {
	b := &block{}
	for i := range len(partitions) + max(p.InFlight, 1) {
		f := p.frame(partitions[i%len(partitions)])
		b.frame = len(f)
		b.bytes = append(b.bytes, f...)
	}
	b.period = b.frame * len(partitions)
	if b.frame < worthSendfile {
		return b, nil
	}
	var err error
	b.file, err = newSendFile(b.bytes)
	return b, err
}

// worthSendfile is the frame size from which sendfile is cheaper than copying.
const worthSendfile = 16 << 10

func (b *block) close() error {
	if b.file == nil {
		return nil
	}
	return b.file.close()
}
