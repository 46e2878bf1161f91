package replica

import (
	"context"
	"slices"

	"gregor/internal/storage/log"
	"gregor/internal/storage/log/producer"
)

// Acks values of a Produce request.
const (
	AcksNone   int16 = 0
	AcksLeader int16 = 1
	AcksAll    int16 = -1
)

// Appended is the result of an append, with its leader epoch, which [Partition.AwaitCommit] needs.
type Appended struct {
	log.AppendInfo
	LeaderEpoch int32
	// Committed is set if the records are already committed with enough in-sync replicas, so that
	// the caller need not call [Partition.AwaitCommit]. With a single replica it is set unless
	// the records wait for an fsync.
	Committed bool
}

// Append appends batches as the leader, and modifies them in place. The epoch argument is the
// leader epoch that the caller expects, or NoEpoch. With AcksAll, Append refuses the records if too
// few replicas are in sync.
//
// Append does not verify transactions; use AppendGuarded for that. It does not wait for the commit;
// use [Partition.AwaitCommit] for that.
func (p *Partition) Append(records []byte, acks int16, epoch int32, origin log.Origin) (Appended, error) {
	return p.AppendGuarded(records, acks, epoch, origin, producer.Unverified)
}

// AppendGuarded is like Append, but checks transactional batches against the guard from
// [Manager.Verify]. It returns log.ErrInvalidTxnState if the transaction has ended since the
// verification.
func (p *Partition) AppendGuarded(records []byte, acks int16, epoch int32, origin log.Origin, guard producer.Guard) (Appended, error) {
	return p.append(acks, epoch, appendArgs{records: records, origin: origin, guard: guard})
}

// RefuseUnlessDuplicate is like Append, but never writes. It returns the original offsets if the
// log already contains the batch, and otherwise an error. See [log.Log.RefuseUnlessDuplicate].
func (p *Partition) RefuseUnlessDuplicate(batch []byte, acks int16, refusal error) (Appended, error) {
	return p.append(acks, NoEpoch, appendArgs{records: batch, refusal: refusal})
}

// AppendAt is like Append with acks=all, but returns log.ErrUnexpectedOffset unless the batch gets
// exactly the given offset.
func (p *Partition) AppendAt(batch []byte, epoch int32, offset int64) (Appended, error) {
	return p.appendUnlessHung(epoch, appendArgs{records: slices.Clone(batch), at: &offset})
}

// AppendMarker appends the marker that ends a producer's transaction in this partition, with
// acks=all. The last stable offset moves when the marker is committed. Besides the errors of
// Append, it can return log.ErrInvalidProducerEpoch and log.ErrCoordinatorFenced.
func (p *Partition) AppendMarker(m log.Marker, epoch int32) (Appended, error) {
	return p.appendUnlessHung(epoch, appendArgs{marker: &m})
}

// AppendAndWait appends records that this broker produces itself, with acks=all, and blocks until
// they are committed or ctx ends. It does not modify records. After an error the records may still
// be committed later.
func (p *Partition) AppendAndWait(ctx context.Context, records []byte) error {
	appended, err := p.appendUnlessHung(NoEpoch, appendArgs{records: slices.Clone(records), origin: log.Client, guard: producer.Unverified})
	if err != nil {
		return err
	}
	return p.WaitCommitted(ctx, appended)
}

// WaitCommitted is the blocking form of [Partition.AwaitCommit]. It returns when the appended
// records are committed or ctx ends. In the latter case it cancels its wait, so retries on a
// stalled partition do not leak memory.
func (p *Partition) WaitCommitted(ctx context.Context, appended Appended) error {
	if appended.Committed {
		return nil
	}
	result := make(chan error, 1)
	cancel := p.AwaitCommit(appended.LastOffset, appended.LeaderEpoch, func(err error) { result <- err })
	if cancel == nil {
		return <-result
	}
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		cancel()
		return ctx.Err()
	}
}

// appendUnlessHung appends with acks=all, but returns an error if the disk hangs (see OnDisk). The
// broker uses it for its own writes, which could otherwise block forever.
func (p *Partition) appendUnlessHung(epoch int32, a appendArgs) (Appended, error) {
	return OnDisk(p, func() (Appended, error) { return p.append(AcksAll, epoch, a) })
}

// appendArgs is the argument of an append: batches or a marker.
type appendArgs struct {
	records []byte
	origin  log.Origin
	guard   producer.Guard
	marker  *log.Marker
	at      *int64 // at, if not nil, is the offset that the batch must get.
	refusal error
}

func (a *appendArgs) to(ld *leader) (log.AppendInfo, error) {
	if a.marker != nil {
		return ld.log.Load().AppendMarker(*a.marker, ld.epoch)
	}
	if a.refusal != nil {
		return ld.log.Load().RefuseUnlessDuplicate(a.records, a.refusal)
	}
	if a.at != nil {
		return ld.log.Load().AppendAt(a.records, ld.epoch, *a.at)
	}
	return ld.log.Load().AppendGuarded(a.records, ld.epoch, a.origin, a.guard)
}

// checkWritable refuses an append to a topic that is mirrored, or is being restored from the remote
// tier. During a restore, transaction markers are allowed, because the restore itself writes them:
// it aborts the transactions whose end never reached the remote tier.
func (a *appendArgs) checkWritable(ld *leader) error {
	if a.marker != nil {
		return ld.checkNotMirrored()
	}
	return ld.checkWritable()
}

func (p *Partition) append(acks int16, epoch int32, a appendArgs) (Appended, error) {
	// Check the disk before taking roleMu. On a hung disk a role change may be waiting for that
	// lock, and every new reader would queue behind it.
	if err := p.checkDisk(); err != nil {
		return Appended{}, err
	}
	// Hold roleMu from the leadership check to the end of the write. Otherwise the replica could
	// become a follower in between, compare its log with the new leader, and then receive this
	// batch at an offset where the leader has another record.
	p.roleMu.RLock()
	ld, err := p.leaderIn(epoch)
	if err == nil {
		err = a.checkWritable(ld)
	}
	if err == nil && acks == AcksAll && !ld.beginAcksAll() {
		err = p.errorf(ErrNotEnoughReplicas)
	}
	if err != nil {
		p.roleMu.RUnlock()
		return Appended{}, err
	}
	info, err := a.to(ld)
	p.roleMu.RUnlock()
	if err != nil {
		if acks == AcksAll {
			ld.endAcksAll(0)
			ld.advance()
		}
		return Appended{AppendInfo: info, LeaderEpoch: ld.epoch}, err
	}
	if acks == AcksAll {
		ld.endAcksAll(info.LastOffset + 1)
	}
	p.traffic.countAppend(&a, &info)
	return Appended{info, ld.epoch, ld.appended(info.LastOffset + 1)}, nil
}

// AwaitCommit calls done once, when all records up to and including lastOffset are committed. If
// their fate cannot be known, done gets an error.
//
// The epoch argument is the leader epoch of the append. It is checked because the same offset may
// hold another record after a leader change.
//
// The returned function cancels the wait, and returns false if done was called first. The function
// is nil if done was called before AwaitCommit returned.
func (p *Partition) AwaitCommit(lastOffset int64, epoch int32, done func(error)) (cancel func() bool) {
	ld, err := p.leaderIn(NoEpoch)
	if err == nil && epoch != NoEpoch && ld.epoch != epoch {
		err = p.errorf(ErrNotLeader)
	}
	if err != nil {
		done(err)
		return nil
	}
	return ld.await(lastOffset+1, done)
}

// AwaitFlush is like AwaitCommit, but calls done as soon as the records are synced to this broker's
// disk. It is used for acks=1 if the append still waits for its fsync (log.AppendInfo.Pending).
func (p *Partition) AwaitFlush(lastOffset int64, epoch int32, done func(error)) (cancel func() bool) {
	ld, err := p.leaderIn(epoch)
	if err != nil {
		done(err)
		return nil
	}
	return ld.awaitFlush(lastOffset+1, done)
}
