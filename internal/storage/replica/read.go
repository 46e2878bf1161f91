package replica

import (
	"errors"
	"fmt"
	"math"

	"gregor/internal/metadata"
	"gregor/internal/storage/log"
)

// ReadOptions are the arguments of a read.
type ReadOptions struct {
	Offset           int64
	MaxBytes         int   // of this partition
	AtLeastOne       bool  // a first batch larger than MaxBytes is returned whole
	LeaderEpoch      int32 // the caller's, or NoEpoch
	LastFetchedEpoch int32 // of the record before Offset, or NoEpoch (KIP-595)
	Committed        bool  // isolation level read_committed: up to the last stable offset
	// Replica is set if a follower reads: then it reads up to the end of the log, and the leader learns its position.
	Replica *ReplicaRead
	// Client is set for a client that may read from a follower, and so may be sent to one (Fetch from version 11, KIP-392).
	Client *ClientRead
}

// ClientRead is a client that can read from any replica.
type ClientRead struct {
	Rack     string // client.rack; empty if it has none
	Listener string // the listener of its connection
}

// ReplicaRead is the follower that reads.
type ReplicaRead struct {
	ID             int32
	BrokerEpoch    int64         // -1: unknown (Fetch before version 15)
	LogStartOffset int64         // where the follower's log starts; -1: unknown
	Dir            metadata.UUID // the log directory of the follower's log; zero: unknown
	Connection     uint64        // of the request; connections that were opened later have higher numbers
	Again          bool          // the position is known: this read ends a long poll
}

// ReadResult is the result of a read. The offsets are set if there is no error.
type ReadResult struct {
	Slice            log.Slice // the caller closes it
	HighWatermark    int64
	LastStableOffset int64
	LogStartOffset   int64
	Diverging        *EpochEnd        // then Slice is empty
	Aborted          []log.AbortedTxn // aborted transactions in Slice, for read_committed
	Preferred        *int32           // the replica that the client should read from; then Slice is empty
	// Pending is set if the records are on their way from the remote tier; then Slice is empty. The waiters of the partition are not
	// woken when they arrive.
	Pending log.Pending
	// Remote says that the offset is below the local start, so that Available and IsReadable say nothing about it. It is also set with
	// an error.
	Remote bool
	// MovedBack says that the leader now has a lower position for the follower that has read. It is also set with an error.
	MovedBack bool
}

// EpochEnd is where the records of a leader epoch end.
type EpochEnd struct {
	Epoch     int32
	EndOffset int64
}

// Read returns whole batches, from the one that holds Offset. It never waits for the remote tier. Below the local start a client gets
// what is at hand, or Pending, or ErrTierUnavailable. A follower gets ErrMovedToTier, with the offsets of the result set.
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
	ld, err := p.lead(o.LeaderEpoch)
	if err != nil {
		return ReadResult{}, err
	}
	if err := ld.checkReadable(o.Replica != nil); err != nil {
		return ReadResult{}, err
	}
	// The start is read first. If DeleteRecords moves it meanwhile, the offset looks valid here, and the read below returns the
	// error.
	if o.Replica != nil {
		// This check comes first: a replica that may not fetch gets no other information.
		if err := ld.mayFetch(o.Replica, o.LeaderEpoch); err != nil {
			return ReadResult{}, err
		}
	}
	startInDoubt := ld.log.load().StartInDoubt() // before the start, which changes first
	res := ReadResult{LogStartOffset: ld.log.StartOffset(), LastStableOffset: ld.log.LastStableOffset(), HighWatermark: ld.log.HighWatermark()}
	res.LastStableOffset = min(res.LastStableOffset, res.HighWatermark)
	if startInDoubt {
		if o.Offset < res.LogStartOffset {
			return ReadResult{}, p.startInDoubt()
		}
		res.LogStartOffset = 0 // followers would take it over
	}
	if o.LastFetchedEpoch != NoEpoch {
		if d, err := ld.diverging(o.Offset, o.LastFetchedEpoch); err != nil || d != nil {
			res.Diverging = d
			return res, err
		}
	}
	end := ld.log.EndOffset()
	if o.Offset < res.LogStartOffset || o.Offset > end {
		return res, p.outOfRange(o.Offset, res.LogStartOffset, end)
	}
	if o.Replica != nil && isRemote(ld.log.load(), o.Offset) {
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
			res.HighWatermark = ld.log.HighWatermark() // this fetch may have raised it
		}
		limit = end
	case o.Committed:
		limit = res.LastStableOffset
	}
	if o.Offset >= limit || o.MaxBytes <= 0 && !o.AtLeastOne {
		return res, nil
	}
	if o.Replica != nil && ld.throttlesRead(o.Replica.ID) {
		return res, nil
	}
	err = p.readRecords(ld.log.load(), o, limit, &res)
	if err == nil && o.Replica != nil {
		ld.countSent(res.Slice.Len())
	}
	return res, err
}

// readRecords puts the records below limit into a result.
func (p *Partition) readRecords(l *log.Log, o *ReadOptions, limit int64, res *ReadResult) (err error) {
	if o.Committed && o.Replica == nil {
		res.Slice, res.Aborted, err = l.ReadCommitted(o.Offset, limit, o.MaxBytes, o.AtLeastOne)
	} else {
		res.Slice, err = l.Read(o.Offset, limit, o.MaxBytes, o.AtLeastOne)
	}
	if err == nil || !errors.Is(err, log.ErrNotLocal) {
		return err
	}
	if o.Replica != nil {
		return p.errorf(ErrMovedToTier)
	}
	return p.readRemote(l, o, limit, res)
}

func (p *Partition) outOfRange(offset, start, end int64) error {
	return fmt.Errorf("%w: %s-%d: %d, log has %d to %d", log.ErrOffsetOutOfRange, p.topic, p.index, offset, start, end)
}

// Available estimates how many bytes a Read would return. It reads no file. Remote records count as more than anybody waits for,
// although a Read may return Pending for them.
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

// Measure is [log.Gauge.Measure] for a Read. A follower that is throttled can read nothing.
func (p *Partition) Measure(g *log.Gauge, o *ReadOptions, mayBlock bool) (bytes int64, ok bool) {
	if ld := p.role.Load().leader; o.Replica != nil && ld != nil && ld.throttlesRead(o.Replica.ID) {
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
	return o.Offset < limit
}

// CanWait reports whether records may still come for a Read. They cannot if the disk hangs, another broker leads, or the log has been
// truncated below the offset.
func (p *Partition) CanWait(o *ReadOptions) bool {
	l, _ := p.readable(o)
	return l != nil && o.Offset <= l.EndOffset()
}

// readable returns the log and the offset up to which it may be read; -1 if it cannot be read here.
func (p *Partition) readable(o *ReadOptions) (l *log.Log, limit int64) {
	l = p.following(o)
	if l == nil {
		ld, err := p.lead(NoEpoch)
		if err != nil {
			return nil, -1
		}
		l = ld.log.load()
	}
	switch {
	case o.Replica != nil:
		return l, l.EndOffset()
	case o.Committed:
		return l, min(l.HighWatermark(), l.LastStableOffset())
	}
	return l, l.HighWatermark()
}

// diverging compares a reader's last epoch with this log (KIP-595). It returns nil if the reader's log is a prefix.
func (ld *leader) diverging(offset int64, epoch int32) (*EpochEnd, error) {
	return ld.p.diverging(ld.log.load(), ld.epoch, offset, epoch)
}

func (p *Partition) diverging(l *log.Log, current int32, offset int64, epoch int32) (*EpochEnd, error) {
	found, end := l.EndOffsetForEpoch(epoch)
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
