package fetcher

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/protocol/fetchstream"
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
	field, hasField := fetchstream.ResponseOf(r)
	if s.full {
		m.sessionStarted(r.SessionID, hasField)
	}
	newestSeen := s
	if m.stream.isOn {
		newestSeen = m.newerFetch(s, field.Newer)
		if !hasField || newestSeen == nil {
			// The leader has refused the whole request. The answer to a full fetch will say why.
			m.restart()
			return nil
		}
		m.stream.roundTrip.add(newestSeen.at, field.Held, now)
	}
	m.apply(r, &field, s.sequence, newestSeen.sequence, now)
	if s.full && m.session == 0 {
		m.restart() // The leader has opened no session, so every fetch must list all partitions.
	}
	return nil
}

// sessionStarted stores the session id from the response to a full fetch. The id is 0 if the leader
// has opened no session.
func (m *Machine) sessionStarted(session int32, isStream bool) {
	m.session = session
	m.epoch = initialFetchEpoch
	if session != 0 {
		m.epoch = 1
	}
	m.stream.isOn = isStream && session != 0
	if !m.stream.isOn {
		for _, fp := range m.parts {
			fp.flowing = false
		}
	}
}

// newerFetch returns the fetch that was sent the given number of fetches after s, or nil.
func (m *Machine) newerFetch(s *sentRequest, newer int) *sentRequest {
	for i := 0; i < len(m.sent) && newer > 0; i++ {
		if m.sent[i].asked == nil {
			s = &m.sent[i]
			newer--
		}
	}
	if newer > 0 {
		return nil
	}
	return s
}

// apply applies the answers in the response to the request with the given sequence number. seen is
// the number of the newest request that the leader had seen when it built the response.
func (m *Machine) apply(r *kmsg.FetchResponse, field *fetchstream.Response, sequence, seen uint64, now time.Time) {
	m.writes = m.writes[:0]
	index := -1
	for i := range r.Topics {
		t := &r.Topics[i]
		for j := range t.Partitions {
			index++
			answer := &t.Partitions[j]
			fp := m.partitionOf(t, answer.Partition)
			if fp == nil || !fp.expects(seen) || fp.answeredIn == sequence {
				continue
			}
			fp.answeredIn = sequence // A response that lists a partition twice is applied once.
			switch {
			// The log accepts gaps, because compaction leaves some. So only this check keeps the
			// log from skipping records, if an earlier answer was appended in part.
			case m.stream.isOn && field.From(index) != fp.Next:
				m.queuePosition(fp, now)
			case answer.ErrorCode != 0 || isDiverging(answer):
				m.refused(fp, answer, now)
			default:
				m.writes = append(m.writes, write{fp: fp, answer: answer})
			}
		}
	}
	m.writeAll(m.writes)
	for i := range m.writes {
		m.appended(&m.writes[i], now)
	}
	clear(m.writes)
}

func (m *Machine) partitionOf(t *kmsg.FetchResponseTopic, partition int32) *followedPartition {
	key := ident.TopicIDPartition{TopicID: ident.UUID(t.TopicID), Partition: partition}
	if key.TopicID.IsZero() {
		key = m.keyOf(t.Topic, partition)
	}
	return m.parts[key]
}

// expects reports whether an answer applies to the partition, if the leader had seen the requests
// up to the given sequence number.
//
// An answer from before the leader saw the current position does not apply. It may be for another
// leader epoch, or for the log as it was before a truncation. And two fetches with the same offset
// can be in flight: once the first response has changed the log, applying the second would append
// records twice, or truncate wrongly.
func (fp *followedPartition) expects(seen uint64) bool {
	return fp.sequence <= seen && (fp.flowing || fp.state == fetchReady && !fp.queued)
}

func isDiverging(p *kmsg.FetchResponseTopicPartition) bool {
	return p.DivergingEpoch.EndOffset >= 0 && p.DivergingEpoch.Epoch >= 0
}

// refused handles an answer with an error or a diverging epoch.
func (m *Machine) refused(fp *followedPartition, p *kmsg.FetchResponseTopicPartition, now time.Time) {
	err := kerr.ErrorForCode(p.ErrorCode)
	switch {
	case err != nil && err != kerr.OffsetOutOfRange && err != kerr.OffsetMovedToTieredStorage:
		m.fail(fp, err, now)
	// The leader has judged the last position that it had, and the log may have grown since. Let
	// the leader judge the log as it is.
	case fp.flowing && fp.Next != fp.opened:
		m.queuePosition(fp, now)
	case err == nil:
		m.truncateDiverged(fp, p.DivergingEpoch)
	default:
		m.leave(fp)
		fp.movedToTier = err == kerr.OffsetMovedToTieredStorage
		m.askNext(fp, fetchAskEnd)
	}
}

// appended handles the result of appending fetched records to a follower's log. If the log's
// offsets may have changed, it queues the partition, so that the next fetch reports them to the
// leader.
func (m *Machine) appended(w *write, now time.Time) {
	fp, p := w.fp, w.answer
	mustWait := errors.Is(w.err, ErrMustWait)
	if w.err != nil && !mustWait {
		m.fail(fp, w.err, now)
		return
	}
	fp.leaderHW = p.HighWatermark
	fp.leaderStart = p.LogStartOffset
	if mustWait {
		m.appendInBackground(fp, p)
		return
	}
	m.forgetFailures(fp)
	fp.isPrefix = true
	switch {
	case len(p.RecordBatches) == 0 && p.LogStartOffset <= fp.Start:
	case fp.flowing:
		m.confirm(fp, now)
	default:
		m.queuePosition(fp, now)
	}
}
