package fetcher

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// errProtocol means that a response does not match its request.
var errProtocol = errors.New("unexpected response")

// Received handles the response to the oldest unanswered request. If it returns an error, the
// caller must close the connection.
func (m *Machine) Received(resp kmsg.Response, now time.Time) error {
	if len(m.sent) == 0 {
		return fmt.Errorf("%w: there was no request", errProtocol)
	}
	s := m.sent[0]
	m.sent = slices.Delete(m.sent, 0, 1)
	switch r := resp.(type) {
	case *kmsg.FetchResponse:
		if s.asked == nil {
			return m.fetched(&s, r, now)
		}
	case *kmsg.ListOffsetsResponse:
		if s.asked != nil && s.question != fetchAskEpoch {
			m.answered(&s, offsetAnswers(r), now)
			return nil
		}
	case *kmsg.OffsetForLeaderEpochResponse:
		if s.question == fetchAskEpoch {
			m.answered(&s, epochAnswers(r), now)
			return nil
		}
	}
	return fmt.Errorf("%w: %T", errProtocol, resp)
}

func (m *Machine) fetched(s *sentRequest, r *kmsg.FetchResponse, now time.Time) error {
	if !s.full && s.session != m.session {
		return nil // The response belongs to an earlier session.
	}
	switch err := kerr.ErrorForCode(r.ErrorCode); err {
	case nil:
	case kerr.FetchSessionIDNotFound, kerr.InvalidFetchSessionEpoch, kerr.FetchSessionTopicIDError:
		// The leader does not know the session, or one of the two brokers has restarted. No
		// partition has failed.
		m.restart()
		return nil
	default:
		return fmt.Errorf("broker %d refuses fetches: %w", m.broker, err)
	}
	if s.full {
		m.sessionStarted(r.SessionID)
	}
	if m.leaderLacksTiering {
		m.each(s, r, m.keepOwnStart)
	}
	written := m.writeInParallel(s, r)
	m.each(s, r, func(fp *followedPartition, p *kmsg.FetchResponseTopicPartition) {
		if err, ok := written[fp]; ok {
			// Handle the result of the append only once, even if the response lists the partition
			// twice.
			delete(written, fp)
			m.appended(fp, p, err, now)
			return
		}
		m.fetchedPartition(fp, p, now)
	})
	if s.full && m.session == 0 {
		m.restart() // The leader has opened no session, so every fetch must list all partitions.
	}
	return nil
}

// each calls the callback for each partition in r, the response to the Fetch request s.
//
// It skips a partition whose fetch offset has changed since s was sent. Two fetches with the same
// offset can be in flight. Once the first response has changed the log, applying the second would
// append records twice, or truncate wrongly.
func (m *Machine) each(s *sentRequest, r *kmsg.FetchResponse, do func(*followedPartition, *kmsg.FetchResponseTopicPartition)) {
	for i := range r.Topics {
		t := &r.Topics[i]
		for j := range t.Partitions {
			key := ident.TopicIDPartition{TopicID: ident.UUID(t.TopicID), Partition: t.Partitions[j].Partition}
			if key.TopicID.IsZero() {
				key = m.keyOf(t.Topic, key.Partition)
			}
			fp := m.parts[key]
			if fp != nil && fp.state == fetchReady && !fp.queued && fp.sequence <= s.sequence {
				do(fp, &t.Partitions[j])
			}
		}
	}
}

// writesAtOnce limits the concurrent appends of writeInParallel.
const writesAtOnce = 16

// writeInParallel appends the fetched records of those partitions whose appends wait for an fsync
// (flush.messages). It runs these appends concurrently, and returns their results. The other
// partitions are written later, one after the other.
func (m *Machine) writeInParallel(s *sentRequest, r *kmsg.FetchResponse) map[*followedPartition]error {
	if m.o.Inline {
		return nil
	}
	var all map[*followedPartition]*kmsg.FetchResponseTopicPartition
	m.each(s, r, func(fp *followedPartition, p *kmsg.FetchResponseTopicPartition) {
		if p.ErrorCode != 0 || p.DivergingEpoch.Epoch >= 0 || len(p.RecordBatches) == 0 || !fp.f.SyncsAppends() {
			return
		}
		if all == nil {
			all = make(map[*followedPartition]*kmsg.FetchResponseTopicPartition)
		}
		all[fp] = p
	})
	if len(all) < 2 {
		return nil
	}
	written := make(map[*followedPartition]error, len(all))
	var mu sync.Mutex
	var wg sync.WaitGroup
	room := make(chan struct{}, writesAtOnce)
	for fp, p := range all {
		room <- struct{}{}
		wg.Go(func() {
			err := fp.f.AppendFetched(p.RecordBatches, p.HighWatermark, p.LogStartOffset)
			mu.Lock()
			written[fp] = err
			mu.Unlock()
			<-room
		})
	}
	wg.Wait()
	return written
}

// sessionStarted stores the session id from the response to a full fetch. The id is 0 if the leader
// has opened no session.
func (m *Machine) sessionStarted(session int32) {
	m.session = session
	m.epoch = initialFetchEpoch
	if session != 0 {
		m.epoch = 1
	}
}

func (m *Machine) fetchedPartition(fp *followedPartition, p *kmsg.FetchResponseTopicPartition, now time.Time) {
	err := kerr.ErrorForCode(p.ErrorCode)
	switch {
	case err == kerr.OffsetOutOfRange, err == kerr.OffsetMovedToTieredStorage:
		m.leave(fp)
		fp.movedToTier = err == kerr.OffsetMovedToTieredStorage
		m.askNext(fp, fetchAskEnd)
	case err != nil:
		m.fail(fp, err, now)
	case p.DivergingEpoch.EndOffset >= 0 && p.DivergingEpoch.Epoch >= 0:
		if err := fp.f.TruncateDiverged(p.DivergingEpoch.Epoch, p.DivergingEpoch.EndOffset); err != nil {
			m.fail(fp, err, now)
			return
		}
		offset, lastEpoch := fp.Offset, fp.LastEpoch
		m.queuePosition(fp, now)
		if fp.state == fetchReady && fp.Offset == offset && fp.LastEpoch == lastEpoch {
			m.fail(fp, fmt.Errorf("%w: the leader's log ends epoch %d at offset %d, which changes nothing here",
				errProtocol, p.DivergingEpoch.Epoch, p.DivergingEpoch.EndOffset), now)
		}
	default:
		m.appended(fp, p, fp.f.AppendFetched(p.RecordBatches, p.HighWatermark, p.LogStartOffset), now)
	}
}

// appended handles the result of appending fetched records to a follower's log. If the log's
// offsets may have changed, it queues the partition, so that the next fetch reports them to the
// leader.
func (m *Machine) appended(fp *followedPartition, p *kmsg.FetchResponseTopicPartition, err error, now time.Time) {
	if err != nil {
		m.fail(fp, err, now)
		return
	}
	m.forgetFailures(fp)
	fp.leaderHW = p.HighWatermark
	if len(p.RecordBatches) > 0 || p.LogStartOffset > fp.Start || fp.InHole {
		m.queuePosition(fp, now)
	}
}
