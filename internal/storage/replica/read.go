package replica

import (
	"errors"
	"fmt"
	"math"

	"gregor/internal/metadata"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
)

// ReadOptions are the arguments of a read.
type ReadOptions struct {
	Offset      int64
	MaxBytes    int   // MaxBytes limits the records returned for this partition.
	AtLeastOne  bool  // AtLeastOne returns the first batch even if it exceeds MaxBytes.
	LeaderEpoch int32 // LeaderEpoch is the epoch that the reader expects, or NoEpoch.
	// LastFetchedEpoch is the leader epoch of the last record that the reader has fetched, or
	// NoEpoch (KIP-595).
	LastFetchedEpoch int32
	// Committed selects read_committed, which reads only up to the last stable offset.
	Committed bool
	// Replica is set if the reader is a follower. A follower may read beyond the high watermark,
	// and the leader records its fetch offset.
	Replica *ReplicaRead
	// Client is set if the client supports fetching from followers (KIP-392, Fetch version 11 and
	// up). The leader may then redirect it to a follower.
	Client *ClientRead
}

// ClientRead is a client that can read from any replica.
type ClientRead struct {
	Rack     string // client.rack; empty if it has none
	Listener string // Listener names the listener that the client is connected to.
}

// ReplicaRead describes the follower that has sent a fetch.
type ReplicaRead struct {
	ID             int32
	BrokerEpoch    int64         // BrokerEpoch is -1 before Fetch version 15.
	LogStartOffset int64         // where the follower's log starts; -1: unknown
	Dir            metadata.UUID // the log directory of the follower's log; zero: unknown
	// Connection is the serial number of the request's connection. A connection that was opened
	// later has a higher number.
	Connection uint64
	// Again is set for the repeated read at the end of a long poll. The first read has already
	// recorded the follower's position.
	Again bool
	// Streams is set if the leader sends on without waiting for the follower's next position. The
	// read then sets ReadResult.Next.
	Streams bool
	// SentUpTo is the offset below which the leader has already sent the records in a stream. The
	// read begins there. It says nothing about what the follower has.
	SentUpTo int64
}

// From returns the offset of the first record that a read returns.
func (o *ReadOptions) From() int64 {
	if o.Replica == nil {
		return o.Offset
	}
	return max(o.Offset, o.Replica.SentUpTo)
}

// ReadResult is the result of a read. The offsets are set if there is no error.
type ReadResult struct {
	Slice            log.Slice // The caller must close Slice.
	HighWatermark    int64
	LastStableOffset int64
	LogStartOffset   int64
	// Next is the offset after Slice. It is set only for ReplicaRead.Streams.
	Next int64
	// Diverging is set, and Slice is empty, if the reader's log has diverged from this log.
	Diverging *EpochEnd
	// Aborted lists the aborted transactions in Slice, for read_committed.
	Aborted []logfile.AbortedTxn
	// Preferred is set, and Slice is empty, if the client should read from that replica instead.
	Preferred *int32
	// Pending is set, and Slice is empty, if the records are still being downloaded from the remote
	// tier. The caller must wait on Pending, because the end of a download does not wake the
	// fetches that wait on the partition.
	Pending log.Pending
	// Remote is set, even with an error, if the offset is below the local log start. Available and
	// IsReadable cannot predict the result of such a read.
	Remote bool
	// MovedBack is set if the follower has fetched from a lower offset than the leader had recorded
	// for it. It is valid even if the read fails.
	MovedBack bool
}

// EpochEnd is a leader epoch and its end offset.
type EpochEnd struct {
	Epoch     int32
	EndOffset int64
}

// Read returns whole batches, starting with the batch that contains Offset. It never waits for the
// remote tier. If Offset is below the local log start:
//   - A client gets cached records, a result with Pending set, or ErrTierUnavailable.
//   - A follower gets ErrMovedToTier. The offsets in the result are still filled in.
func (p *Partition) Read(o ReadOptions) (ReadResult, error) {
	res, err := p.read(&o)
	if err != nil && p.awaitSwitch(err) {
		return p.read(&o)
	}
	return res, err
}

func (p *Partition) read(o *ReadOptions) (ReadResult, error) {
	if o.Client != nil {
		if res, handled, err := p.readFollower(o); handled {
			return res, err
		}
	}
	ld, err := p.leaderIn(o.LeaderEpoch)
	if err != nil {
		return ReadResult{}, err
	}
	if err := ld.checkReadable(o.Replica != nil); err != nil {
		return ReadResult{}, err
	}
	if o.Replica != nil {
		// This check comes first: a replica that may not fetch gets no other information.
		if err := ld.mayFetch(o.Replica, o.LeaderEpoch); err != nil {
			return ReadResult{}, err
		}
	}
	// StartInDoubt reports that the log start offset may be too high. Call it before StartOffset.
	// The log corrects the offset before it clears the flag, so if the flag is false here, the
	// offset read below is correct.
	startInDoubt := ld.log.Load().StartInDoubt()
	res := ReadResult{
		LogStartOffset:   ld.log.Load().StartOffset(),
		LastStableOffset: ld.log.Load().LastStableOffset(),
		HighWatermark:    ld.log.Load().HighWatermark(),
	}
	res.LastStableOffset = min(res.LastStableOffset, res.HighWatermark)
	if startInDoubt {
		if o.Offset < res.LogStartOffset {
			return ReadResult{}, p.startInDoubt()
		}
		res.LogStartOffset = 0 // Followers must not adopt a start offset that may be too high.
	}
	// Check for divergence before recording a follower's position. A diverged follower has other
	// records below its fetch offset, and counting that offset would commit records that the
	// follower lacks.
	if o.LastFetchedEpoch != NoEpoch {
		if d, err := p.diverging(ld.epochEnd, ld.epoch, o.Offset, o.LastFetchedEpoch); err != nil || d != nil {
			res.Diverging = d
			return res, err
		}
	}
	end := ld.log.Load().EndOffset()
	// A concurrent DeleteRecords may have made res.LogStartOffset stale. That is harmless: a
	// deleted offset passes this check, but reading the log then fails.
	if o.Offset < res.LogStartOffset || o.Offset > end {
		return res, p.outOfRange(o.Offset, res.LogStartOffset, end)
	}
	if o.Replica != nil && isRemote(ld.log.Load(), o.Offset) {
		return res, p.errorf(ErrMovedToTier)
	}
	if o.Client != nil {
		res.Preferred = ld.preferredReplica(o.Client, o.Offset)
		if res.Preferred != nil {
			return res, nil
		}
	}
	limit := res.HighWatermark
	switch {
	case o.Replica != nil:
		if !o.Replica.Again {
			res.MovedBack, err = ld.fetched(o.Replica, o.LeaderEpoch, o.Offset, end)
			if err != nil {
				return res, err
			}
			res.HighWatermark = ld.log.Load().HighWatermark() // This fetch may have raised the high watermark.
		}
		limit = end
	case o.Committed:
		limit = res.LastStableOffset
	}
	switch {
	case o.From() >= limit || o.MaxBytes <= 0 && !o.AtLeastOne:
	case o.Replica == nil:
		err = p.readRecords(ld.log.Load(), o, limit, &res)
	case !ld.throttlesRead(o.Replica.ID):
		err = ld.readForFollower(o, limit, &res)
	}
	return res, err
}

// readForFollower reads the records from o.From() up to limit into res.
func (ld *leader) readForFollower(o *ReadOptions, limit int64, res *ReadResult) (err error) {
	res.Slice, err = ld.log.Load().Read(o.From(), limit, o.MaxBytes, o.AtLeastOne)
	if errors.Is(err, log.ErrNotLocal) {
		return ld.p.errorf(ErrMovedToTier)
	}
	if err == nil && o.Replica.Streams && res.Slice.Len() > 0 {
		res.Next, err = res.Slice.NextOffset()
	}
	if err != nil {
		res.Slice.Close()
		return err
	}
	ld.p.countSent(res.Slice.Len())
	return nil
}

// readRecords reads the records from o.Offset up to limit into res, for a client.
func (p *Partition) readRecords(l *log.Log, o *ReadOptions, limit int64, res *ReadResult) (err error) {
	if o.Committed {
		res.Slice, res.Aborted, err = l.ReadCommitted(o.Offset, limit, o.MaxBytes, o.AtLeastOne)
	} else {
		res.Slice, err = l.Read(o.Offset, limit, o.MaxBytes, o.AtLeastOne)
	}
	if err == nil || !errors.Is(err, log.ErrNotLocal) {
		return err
	}
	return p.readRemote(l, o, limit, res)
}

func (p *Partition) outOfRange(offset, start, end int64) error {
	return fmt.Errorf("%w: %s-%d: %d, log has %d to %d", log.ErrOffsetOutOfRange, p.topic, p.index, offset, start, end)
}

// Available estimates how many bytes a Read would return, without reading a file. For an offset in
// the remote tier it returns math.MaxInt32, which satisfies any fetch.min.bytes, even if the
// records have not been downloaded yet.
func (p *Partition) Available(o *ReadOptions) int64 {
	l, limit := p.readable(o)
	if o.Offset >= limit {
		return 0
	}
	if isRemote(l, o.Offset) {
		return math.MaxInt32
	}
	return l.BytesFrom(o.Offset, limit)
}

// Measure returns how many bytes are available to a Read, using [log.Gauge.Measure]. It returns 0
// for a throttled follower.
func (p *Partition) Measure(g *log.Gauge, o *ReadOptions, mayBlock bool) (bytes int64, ok bool) {
	if o.Replica != nil && p.Throttles(o.Replica.ID) {
		return 0, true
	}
	l, limit := p.readable(o)
	if l == nil {
		return 0, true
	}
	return g.Measure(l, o.Offset, limit, mayBlock)
}

// IsReadable reports whether a Read would return records. It is cheaper than Available.
func (p *Partition) IsReadable(o *ReadOptions) bool {
	_, limit := p.readable(o)
	return o.From() < limit
}

// CanWait reports whether it makes sense for a fetch to wait for more records. It returns false if
// the disk hangs, another broker has become the leader, or the log has been truncated below
// o.Offset.
func (p *Partition) CanWait(o *ReadOptions) bool {
	l, _ := p.readable(o)
	return l != nil && o.Offset <= l.EndOffset()
}

// readable returns the log to read for o, and the offset at which the read must stop. It returns
// nil and -1 if this replica cannot serve the read.
func (p *Partition) readable(o *ReadOptions) (l *log.Log, limit int64) {
	l = p.following(o)
	if l == nil {
		ld, err := p.leaderIn(NoEpoch)
		if err != nil {
			return nil, -1
		}
		l = ld.log.Load()
	}
	switch {
	case o.Replica != nil:
		return l, l.EndOffset()
	case o.Committed:
		return l, min(l.HighWatermark(), l.LastStableOffset())
	}
	return l, l.HighWatermark()
}

// diverging checks whether a reader's log, which ends at the given offset and epoch, has diverged
// from this log (KIP-595), whose epochs endOf looks up. It returns the diverging epoch for the
// Fetch response, or nil if the reader's log is a prefix of this log.
func (p *Partition) diverging(endOf func(int32) (int32, int64), current int32, offset int64, epoch int32) (*EpochEnd, error) {
	found, end := endOf(epoch)
	if epoch == current && found < 0 { // nothing was written in the current epoch yet
		return nil, nil
	}
	if found < 0 || end < 0 {
		return nil, fmt.Errorf("%w: no record of leader epoch %d: %s-%d", log.ErrOffsetOutOfRange, epoch, p.topic, p.index)
	}
	if found < epoch || end < offset {
		return &EpochEnd{found, end}, nil
	}
	return nil, nil
}
