package raft

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/network/peer"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// errAnswer reports an invalid response to a fetch of the metadata log.
var errAnswer = errors.New("not an answer to a fetch of the metadata log")

// request builds the observer's next Fetch (KIP-595). At first the observer checks that its log
// agrees with the leader's, and fetches the batches that it wants to compare. After that check, it
// fetches from the end of its own log.
func (e *Observer) request() *kmsg.FetchRequest {
	if len(e.check.probes) > 0 {
		return e.probeRequest()
	}
	wait := e.o.FetchWait
	if !e.check.passed {
		wait = 0 // Do not long-poll: the node is waiting to learn the leader.
	}
	from := journal.FetchPosition{Offset: e.log.EndOffset(), LastEpoch: e.log.LastEpoch()}
	if e.takeover != nil {
		// This node wrote its log as a voter, and is now comparing that log with the leader's. Do
		// not long-poll, because the comparison needs a response even if there are no records.
		from, wait = e.takeover.from, 0
	}
	return fetchRequest(&e.o.Options, e.epoch, from, wait)
}

// fetchRequest builds a Fetch of the metadata log for the leader of the given epoch.
func fetchRequest(o *Options, epoch int32, from journal.FetchPosition, wait time.Duration) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.ClusterID = new(o.ClusterID)
	req.ReplicaID, req.ReplicaState.ID, req.ReplicaState.Epoch = o.NodeID, o.NodeID, -1
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes = int32(wait.Milliseconds()), 0, journal.MaxBatchBytes
	req.SessionID, req.SessionEpoch = 0, -1
	p := kmsg.NewFetchRequestTopicPartition()
	p.FetchOffset, p.LastFetchedEpoch, p.CurrentLeaderEpoch = from.Offset, from.LastEpoch, epoch
	p.LogStartOffset, p.PartitionMaxBytes, p.ReplicaDirectoryID = -1, journal.MaxBatchBytes, o.DirectoryID
	t := kmsg.NewFetchRequestTopic()
	t.Topic, t.TopicID = ident.MetadataTopic, topicID
	t.Partitions = append(t.Partitions, p)
	req.Topics = append(req.Topics, t)
	return req
}

// handleFetch processes a Fetch response. It returns an error, which stops the observer, only for a
// local failure. After an invalid response it reconnects instead.
func (e *Observer) handleFetch(conn *peer.Conn, to target, f *peer.Fetched, err error) error {
	if f != nil {
		defer f.Release()
	}
	if conn != e.route.conn {
		return nil
	}
	if err != nil {
		e.logOnce("lost the connection to a controller", to, err)
		e.noteSlow(to, err)
		e.reconnect(to)
		return nil
	}
	switch {
	case f.ErrorCode == kerr.InconsistentClusterID.Code:
		e.abandon("a controller belongs to another cluster than "+e.o.ClusterID+
			": correct its address in controller.quorum.voters or controller.quorum.bootstrap.servers", to, kerr.InconsistentClusterID)
		return nil
	case f.ErrorCode != 0, len(f.Topics) != 1 || len(f.Topics[0].Partitions) != 1:
		e.abandon("a controller does not serve the metadata log", to, answerError(f.ErrorCode))
		return nil
	}
	p := &f.Topics[0].Partitions[0]
	for _, b := range f.Brokers {
		// The address that has reached the leader is better than the one that it advertises.
		if !e.route.isLearned || b.NodeID != e.route.to.id {
			e.learn(b.NodeID, strings.Clone(b.Host), int(b.Port)) // The response's buffer will be reused.
		}
	}
	e.check.answered = true
	switch p.ErrorCode {
	case 0:
	case kerr.NotLeaderForPartition.Code, kerr.FencedLeaderEpoch.Code, kerr.UnknownLeaderEpoch.Code:
		if p.CurrentLeader.LeaderID == to.id && to.id >= 0 &&
			p.ErrorCode == kerr.FencedLeaderEpoch.Code && p.CurrentLeader.LeaderEpoch > e.epoch {
			e.follow(p.CurrentLeader.LeaderEpoch, to.id) // The same controller now leads a later epoch.
			e.sendFetch()
			return nil
		}
		if p.ErrorCode == kerr.UnknownLeaderEpoch.Code && e.retryInOlderEpoch(to, p.CurrentLeader.LeaderID, p.CurrentLeader.LeaderEpoch) {
			return nil
		}
		e.redirect(p.CurrentLeader.LeaderEpoch, p.CurrentLeader.LeaderID)
		return nil
	case kerr.OffsetOutOfRange.Code:
		return e.handleOtherHistory(to, fmt.Sprintf("it ends before offset %d", e.log.EndOffset()))
	default:
		e.abandon("a controller does not serve the metadata log", to, answerError(p.ErrorCode))
		return nil
	}
	e.noteLeader(to, p)
	switch {
	case len(e.check.probes) > 0:
		return e.handleProbe(conn, to, p)
	case p.DivergingEpoch.EndOffset >= 0:
		return e.handleOtherHistory(to, fmt.Sprintf("it lacks the records of this node from offset %d on", p.DivergingEpoch.EndOffset))
	case e.takeover != nil:
		return e.compare(conn, to, p)
	case p.SnapshotID.EndOffset >= 0:
		return e.startSnapshot(conn, to, metalog.Checkpoint{End: p.SnapshotID.EndOffset, Epoch: p.SnapshotID.Epoch}, p.HighWatermark)
	}
	// Copy the records, because the response's buffer will be reused.
	batches, err := batchesAfter(bytes.Clone(p.RecordBatches), e.log.EndOffset(), e.log.LastEpoch())
	if err != nil {
		e.abandon("a controller sent an invalid answer", to, err)
		return nil
	}
	if conn.IsApacheController() && e.o.added != nil && !e.lacksSeenRecords.Load() && e.isAdded(batches) {
		defer e.o.added()
	}
	// Apache Kafka also sends uncommitted batches to observers. Drop them: a restarted observer
	// applies its whole log without asking a leader, and could not undo a batch that a later leader
	// has replaced.
	batches = slices.DeleteFunc(batches, func(b record.Batch) bool { return b.NextOffset() > p.HighWatermark })
	if len(batches) > 0 {
		if err := e.log.Append(batches); err != nil {
			return err
		}
	}
	if err := e.acceptLeader(p.HighWatermark); err != nil {
		return err
	}
	if err := e.applyCommitted(); err != nil {
		return err
	}
	if err := e.returnToVoters(p.HighWatermark); err != nil {
		return err
	}
	if len(batches) == 0 && len(p.RecordBatches) > 0 {
		e.sendFetchLater(conn, minRetryPause) // Pause, because the same uncommitted batches would return at once.
		return nil
	}
	e.sendFetch()
	return nil
}

// sendFetchLater sends the next fetch after a pause, unless the connection is lost meanwhile.
func (e *Observer) sendFetchLater(conn *peer.Conn, pause time.Duration) {
	e.later(pause, func() {
		if conn == e.route.conn {
			e.sendFetch()
		}
	})
}

// noteLeader records the id, epoch and address of a controller that has served a fetch as the
// leader.
func (e *Observer) noteLeader(to target, p *kmsg.FetchResponseTopicPartition) {
	leader, epoch := p.CurrentLeader.LeaderID, p.CurrentLeader.LeaderEpoch
	if leader < 0 {
		leader, epoch = to.id, e.epoch
	}
	if leader >= 0 && !e.route.isLearned {
		e.route.isLearned = true
		host, port := hostPort(to.addr)
		e.learn(leader, host, port)
		e.route.to.id = leader
	}
	e.route.slow = ""
	if e.check.passed {
		e.reachedLeader()
	}
	if leader >= 0 {
		e.follow(max(epoch, e.epoch), leader)
	}
}

// isAdded reports whether this node is a voter once the given batches are applied, even if they are
// not committed yet. The observer has to check this, because an Apache Kafka leader tells a new
// voter of its role only through the log.
func (e *Observer) isAdded(next []record.Batch) bool {
	set := e.log.Voters()
	for _, b := range next {
		set, _, _ = metalog.VotersAfter(b, set) // batchesAfter has validated the batch.
	}
	v := set.Find(e.o.NodeID)
	return v != nil && v.DirectoryID == e.o.DirectoryID
}

// batchesAfter splits fetched records into batches. It checks that they are valid, and that they
// continue a log with the given end offset and last epoch.
func batchesAfter(records []byte, end int64, epoch int32) ([]record.Batch, error) {
	var batches []record.Batch
	for rest := records; len(rest) > 0; {
		b, next, err := record.Next(rest)
		if errors.Is(err, record.ErrTruncated) && len(batches) > 0 {
			break // The fetch size limit has cut off the last batch.
		}
		if err == nil {
			err = b.CheckCRC()
		}
		if err == nil && (b.LastOffsetDelta() < 0 || b.NextOffset() < b.BaseOffset() || len(b) > 2*journal.MaxBatchBytes) {
			err = metalog.ErrBadBatch
		}
		if err != nil {
			return nil, fmt.Errorf("%w: after offset %d: %w", errAnswer, end, err)
		}
		rest = next
		if b.NextOffset() <= end {
			continue // Skip batches that the log already contains.
		}
		if b.BaseOffset() != end || b.LeaderEpoch() < epoch || b.LeaderEpoch() > metalog.MaxEpoch {
			return nil, fmt.Errorf("%w: batch at offset %d of epoch %d after offset %d of epoch %d",
				errAnswer, b.BaseOffset(), b.LeaderEpoch(), end, epoch)
		}
		if _, _, err := metalog.VotersAfter(b, metalog.VoterSet{}); err != nil {
			return nil, fmt.Errorf("%w: at offset %d: %w", errAnswer, end, err)
		}
		batches = append(batches, b)
		end, epoch = b.NextOffset(), b.LeaderEpoch()
	}
	return batches, nil
}

// startSnapshot starts to download a snapshot from a leader that no longer serves the records that
// this node needs (KIP-630).
func (e *Observer) startSnapshot(conn *peer.Conn, to target, c metalog.Checkpoint, highWatermark int64) error {
	if c.End <= e.log.EndOffset() && c.Epoch > e.log.LastEpoch() {
		return e.handleOtherHistory(to, differsAt(metalog.IDOfEnd(c.End, c.Epoch)))
	}
	if c.End <= e.log.EndOffset() || c.Epoch < e.log.LastEpoch() || c.Epoch > metalog.MaxEpoch {
		e.abandon("a controller offers a snapshot that is older than the log",
			to, fmt.Errorf("%w: %s, the log ends at %d", errAnswer, c.Name(), e.log.EndOffset()))
		return nil
	}
	if e.log.IsRecovered(c) && !e.setAside(conn, asideForRecovery) {
		return nil
	}
	if err := e.acceptLeader(highWatermark); err != nil {
		return err
	}
	e.dropSnapshot()
	f, err := startDownload(&e.o.Options, to.id, c)
	if err != nil {
		return err
	}
	e.fetch = f
	e.sendFetch()
	return nil
}

// handlePart processes a FetchSnapshot response.
func (e *Observer) handlePart(conn *peer.Conn, to target, kresp kmsg.Response, err error) error {
	f := e.fetch
	if conn != e.route.conn || f == nil {
		return nil
	}
	var data []byte
	var size int64
	if err == nil {
		data, size, err = partOf(kresp.(*kmsg.FetchSnapshotResponse), f.pos)
	}
	if err != nil {
		// If the leader has replaced the snapshot, the next Fetch response names the new snapshot.
		e.abandon("cannot fetch a metadata snapshot", to, err)
		return nil
	}
	done, err := f.writePart(data, size)
	switch {
	case errors.Is(err, errBadMessage):
		e.abandon("cannot fetch a metadata snapshot", to, err)
	case err != nil:
		return err
	case !done:
		e.sendFetch()
	default:
		return e.installSnapshot(to)
	}
	return nil
}

// installSnapshot verifies a completely downloaded snapshot, replaces the log with it, and passes
// it to the handler.
func (e *Observer) installSnapshot(to target) error {
	f := e.fetch
	e.fetch = nil
	if err := f.file.Close(); err != nil {
		return err
	}
	// Verify the whole file first, because Replace deletes the log.
	index, err := metalog.VerifyCheckpoint(e.o.FS, f.path)
	f.c.Index = cmp.Or(index, uint64(f.c.End))
	if errors.Is(err, journal.ErrCorrupt) {
		e.logOnce("a controller sent a damaged snapshot", to, err)
		if err := e.o.FS.Remove(f.path); err != nil {
			return err
		}
		e.reconnect(to)
		return nil
	}
	if err != nil {
		return err
	}
	if err := e.log.Replace(f.path, f.c); err != nil {
		return err
	}
	e.applied = e.log.FirstIndex() - 1
	e.setStatus()
	e.o.Logger.Info("loaded a metadata snapshot from the leader", "snapshot", f.c.Name())
	if err := e.log.LoadSnapshot(e.handler); err != nil {
		return err
	}
	if err := e.log.Clean(e.o.RetentionBytes, e.o.RetentionMs, e.o.Now().UnixMilli()); err != nil {
		return err
	}
	e.sendFetch()
	return nil
}

// dropSnapshot discards an incomplete snapshot.
func (e *Observer) dropSnapshot() {
	if f := e.fetch; f != nil {
		e.fetch = nil
		_ = f.file.Close()
		_ = e.o.FS.Remove(f.path)
	}
}

func answerError(code int16) error {
	if err := kerr.ErrorForCode(code); err != nil {
		return err
	}
	return errAnswer
}
