package share

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/coordinator/share/flight"
	"gregor/internal/coordinator/sharestate"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const queueTopic = "dlq.g"

// useQueue gives the group a dead-letter queue that gets copies of the records. The topic does not
// exist yet.
func (f *fixture) useQueue() {
	f.set(func(s *Settings) {
		s.DeadLetters, s.DeadLetterTopic, s.DeadLetterPrefix, s.DeadLetterCopy = true, queueTopic, "dlq.", true
	})
}

func (f *fixture) createQueue(name string, leader int32) {
	f.createTopic(name, leader)
	f.configureTopic(name, deadLetterSetting, "true")
}

// letters returns a line for each record of a topic on this broker, with its key, value and
// headers.
func (f *fixture) letters(topic string) (lines string) {
	f.t.Helper()
	synctest.Wait()
	batches, err := f.replica(ident.TopicIDPartition{TopicID: topicID(topic), Partition: 0}).CoordinatorLog().Read(0, 1<<20)
	f.must(err)
	return f.showLetters(batches)
}

func (f *fixture) showLetters(batches []byte) (lines string) {
	records, _ := recordsIn(f.t, batches)
	for _, r := range records {
		lines += fmt.Sprintf("%s=%s", r.Key, r.Value)
		for _, h := range r.Headers {
			lines += fmt.Sprintf(" %s=%s", h.Key, h.Value)
		}
		lines += "\n"
	}
	return lines
}

const (
	rejected     = "Offset rejected by client."
	tooOftenSent = "Offset delivery count exceeded the threshold."
)

// letterLine returns the expected dead-letter record, as text, for a record of partition t-0 that
// was delivered once.
func letterLine(keyAndValue string, offset int64, why string) string {
	return strings.ReplaceAll(fmt.Sprintf("%s @topic=t @partition=0 @offset=%d @group=g @delivery.count=1 @message=%s\n",
		keyAndValue, offset, why), "@", "__dlq.errors.")
}

// A record that is rejected, or reaches the delivery limit, gets exactly one entry in the
// dead-letter queue. The entry includes the record's key and value only if copying is enabled and
// the record still exists.
func TestEachDeadRecordGetsOneLetter(t *testing.T) {
	withRecordsHeld(t, func(f *fixture, a *consumer) {
		f.useQueue()
		f.set(func(s *Settings) { s.DeadLetterCreate, s.MaxDeliveries = true, 1 })
		f.deleteBefore(1)
		a.wantAnswer(flight.Reject, 0, 1, nil)
		time.Sleep(time.Second)
		f.set(func(s *Settings) { s.DeadLetterCopy = false })
		a.wantAnswer(flight.Release, 2, 2, nil)
		wantEqual(f, "the letters", f.letters(queueTopic),
			letterLine("=", 0, rejected)+letterLine("key=1", 1, rejected)+letterLine("=", 2, tooOftenSent))
		f.wantStored("start 3")
	})
}

// A rejected record must go through these steps in order:
//  1. The share coordinator stores the rejection.
//  2. The record's entry in the dead-letter queue is committed.
//  3. The record is archived.
func TestRecordIsArchivedAfterItsLetterIsCommitted(t *testing.T) {
	withRecordsHeld(t, func(f *fixture, a *consumer) {
		f.useQueue()
		f.createQueue(queueTopic, here)
		f.setISR(queueTopic, here, elsewhere)
		writes := f.coordinator.hold(sharestate.Write)
		a.acknowledge(flight.Reject, 0, 0)
		wantEqual(f, "the letters before the rejection is stored", f.letters(queueTopic), "")
		close(writes)
		f.wantStored("start 0, 0-0#1 archiving")
		a.wantAnswer(flight.Accept, 1, 1, nil)
		f.setISR(queueTopic, here)
		f.wantStored("start 2")
		wantEqual(f, "the letters", f.letters(queueTopic), letterLine("key=0", 0, rejected))
	})
}

// The dead-letter topic is on another broker, which rejects writes for a while. The write must be
// retried until it succeeds, even if the leader of the share partition changes.
func TestLetterOutlastsFailures(t *testing.T) {
	withRecordsHeld(t, func(f *fixture, a *consumer) {
		f.useQueue()
		f.createQueue(queueTopic, elsewhere)
		available, taken := time.Now().Add(3*time.Second), make(chan string, 10)
		synctest.Wait()
		f.send = func(req kmsg.Request) (kmsg.Response, error) {
			produce, ok := req.(*kmsg.ProduceRequest)
			if !ok {
				return f.coordinator.answer(req)
			}
			answer := kmsg.ProduceResponseTopicPartition{ErrorCode: kerr.NotEnoughReplicas.Code}
			if time.Now().After(available) {
				answer.ErrorCode = 0
				taken <- fmt.Sprint(produce.Topics[0].Topic, " acks=", produce.Acks,
					" ", f.showLetters(produce.Topics[0].Partitions[0].Records))
			}
			return &kmsg.ProduceResponse{
				Topics: []kmsg.ProduceResponseTopic{{Partitions: []kmsg.ProduceResponseTopicPartition{answer}}},
			}, nil
		}
		a.wantAnswer(flight.Reject, 0, 0, nil)
		time.Sleep(2 * time.Second)
		f.failOver()
		a.wantFetch("1-3#1")
		f.wantStored("start 0, 0-0#1 archiving")
		time.Sleep(15 * time.Second)
		f.wantStored("start 1")
		wantEqual(f, "the letters that were taken", len(taken), 1)
		wantEqual(f, "the letter", <-taken, queueTopic+" acks=-1 "+letterLine("key=0", 0, rejected))
	})
}

// Records for the dead-letter queue must be split into batches that fit its max.message.bytes.
func TestLettersFitTheQueue(t *testing.T) {
	withRecordsHeld(t, func(f *fixture, a *consumer) {
		f.useQueue()
		f.createQueue(queueTopic, here)
		f.configureTopic(queueTopic, "max.message.bytes", "600")
		a.wantAnswer(flight.Reject, 0, 3, nil)
		want := ""
		for offset := range int64(4) {
			want += letterLine(fmt.Sprint("key=", offset), offset, rejected)
			batch, err := f.replica(ident.TopicIDPartition{TopicID: topicID(queueTopic), Partition: 0}).CoordinatorLog().Read(offset, 1)
			f.must(err)
			if len(batch) > 600 {
				f.t.Errorf("the batch of letter %d has %d bytes, want at most 600", offset, len(batch))
			}
		}
		wantEqual(f, "the letters", f.letters(queueTopic), want)
	})
}

// TestLettersGoOnlyToDeadLetterTopics checks that whoever configures a group cannot make it write
// to a topic that is not meant for dead letters.
func TestLettersGoOnlyToDeadLetterTopics(t *testing.T) {
	for name, c := range map[string]struct{ topic, prefix, enabled string }{
		"the topic does not allow it": {queueTopic, "dlq.", "false"},
		"the name lacks the prefix":   {"orders", "dlq.", "true"},
		"the topic is internal":       {"__internal", "", "true"},
	} {
		t.Run(name, func(t *testing.T) {
			withRecordsHeld(t, func(f *fixture, a *consumer) {
				f.useQueue()
				f.set(func(s *Settings) { s.DeadLetterTopic, s.DeadLetterPrefix = c.topic, c.prefix })
				f.createTopic(c.topic, here)
				f.configureTopic(c.topic, deadLetterSetting, c.enabled)
				a.wantAnswer(flight.Reject, 0, 3, nil)
				wantEqual(f, "the letters", f.letters(c.topic), "")
				f.wantStored("start 0, 0-3#1 archiving")
			})
		})
	}
}
