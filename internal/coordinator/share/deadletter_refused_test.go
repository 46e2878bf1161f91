package share

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/coordinator/share/flight"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/replica"
	"gregor/test/kit"
	"gregor/test/kit/problems"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// withQueue runs a test with a dead-letter topic that is led by the given broker. The consumer has
// acquired offsets 0 to 3. The test also receives the broker's log output.
func withQueue(t *testing.T, leader int32, test func(f *fixture, a *consumer, logged *kit.Buffer)) {
	withBroker(t, func(f *fixture) {
		logged := new(kit.Buffer)
		f.manager.o.Logger = slog.New(slog.NewTextHandler(logged, nil))
		f.useQueue()
		f.createQueue(queueTopic, leader)
		f.produce(t0, 4)
		a := f.join("a")
		a.wantFetch("0-3#1")
		synctest.Wait()
		test(f, a, logged)
	})
}

// answerLetters fakes the broker that leads the dead-letter topic. The given function returns that
// broker's error for each produced batch, or nil for success.
func (f *fixture) answerLetters(answer func(record.Batch) *kerr.Error) {
	f.send = func(req kmsg.Request) (kmsg.Response, error) {
		produce, ok := req.(*kmsg.ProduceRequest)
		if !ok {
			return f.coordinator.answer(req)
		}
		var p kmsg.ProduceResponseTopicPartition
		if err := answer(produce.Topics[0].Partitions[0].Records); err != nil {
			p.ErrorCode = err.Code
		}
		return &kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{{Partitions: []kmsg.ProduceResponseTopicPartition{p}}}}, nil
	}
}

func (f *fixture) refuseLetters(err *kerr.Error) {
	f.answerLetters(func(record.Batch) *kerr.Error { return err })
}

func (f *fixture) deleteQueue() {
	f.publish(&metadata.RemoveTopicRecord{TopicID: topicID(queueTopic)})
}

// acknowledgeEach acknowledges the record at offset i with types[i].
func (c *consumer) acknowledgeEach(types ...int8) {
	c.f.t.Helper()
	receipt := c.Acknowledge(t0, []flight.Ack{{First: 0, Last: int64(len(types) - 1), Types: types}})
	c.f.wantError("the acknowledgement", receipt.Wait(c.f.t.Context()), nil)
}

func (f *fixture) wantLogged(logged *kit.Buffer, parts ...string) {
	f.t.Helper()
	for _, part := range parts {
		if !strings.Contains(logged.String(), part) {
			f.t.Errorf("the log lacks %q:\n%s", part, logged.String())
		}
	}
}

// Whatever keeps a dead letter from being written, its record stays in flight, and the health
// problem names the cause. Removing the group's queue lets the share partition move on.
func TestRecordsWaitForImpossibleLetters(t *testing.T) {
	failCreation := func(f *fixture, err error) {
		f.deleteQueue()
		f.set(func(s *Settings) { s.DeadLetterCreate = true })
		f.manager.o.Create = func(context.Context, string, map[string]string) error { return err }
	}
	cases := map[string]func(f *fixture){
		"create the topic dlq.g":     (*fixture).deleteQueue,
		"group.enable=true for the":  func(f *fixture) { f.configureTopic(queueTopic, deadLetterSetting, "false") },
		"must begin with":            func(f *fixture) { f.set(func(s *Settings) { s.DeadLetterPrefix = "other." }) },
		"raise max.message.bytes":    func(f *fixture) { f.configureTopic(queueTopic, "max.message.bytes", "100") },
		"offset 0 is too large":      func(f *fixture) { f.refuseLetters(kerr.MessageTooLarge) },
		"allow the brokers to write": func(f *fixture) { f.refuseLetters(kerr.TopicAuthorizationFailed) },
		"type=LogAppendTime":         func(f *fixture) { f.refuseLetters(kerr.InvalidTimestamp) },
		"INVALID_RECORD":             func(f *fixture) { f.refuseLetters(kerr.InvalidRecord) },
		"are invalid":                func(f *fixture) { f.configureTopic(queueTopic, "max.message.bytes", "many") },
		"the records are in t already": func(f *fixture) {
			f.configureTopic("t", deadLetterSetting, "true")
			f.set(func(s *Settings) { s.DeadLetterTopic, s.DeadLetterPrefix = "t", "" })
		},
		"cannot: INVALID_REPLICATION_FACTOR":   func(f *fixture) { failCreation(f, kerr.InvalidReplicationFactor) },
		"cannot: CLUSTER_AUTHORIZATION_FAILED": func(f *fixture) { failCreation(f, kerr.ClusterAuthorizationFailed) },
	}
	for reason, prepare := range cases {
		t.Run(reason, func(t *testing.T) {
			withQueue(t, elsewhere, func(f *fixture, a *consumer, logged *kit.Buffer) {
				prepare(f)
				a.wantAnswer(flight.Reject, 0, 3, nil)
				time.Sleep(5 * time.Minute)
				f.wantStored("start 0, 0-3#1 archiving")
				f.wantLogged(logged, "trying again", reason)
				problems.Want(f.t, f.manager.ReportProblems, "group_blocked g on t-0: "+reason)

				f.set(func(s *Settings) { s.DeadLetterTopic = "" })
				time.Sleep(11 * time.Second)
				f.wantStored("start 4")
				f.wantLogged(logged, "first_offset=0 last_offset=3")
				problems.Want(f.t, f.manager.ReportProblems)
			})
		})
	}
}

func TestLetterIsWrittenWhenItsTopicIsCreated(t *testing.T) {
	withRecordsHeld(t, func(f *fixture, a *consumer) {
		f.useQueue()
		a.wantAnswer(flight.Reject, 0, 0, nil)
		time.Sleep(time.Minute)
		f.createQueue(queueTopic, here)
		time.Sleep(11 * time.Second)
		wantEqual(f, "the letters", f.letters(queueTopic), letterLine("key=0", 0, rejected))
	})
}

// Below share.version 2, a record that waits for its letter is stored as available. A new leader
// delivers it again.
func TestLetterIsWrittenWithoutTheStoredStateArchiving(t *testing.T) {
	withQueue(t, here, func(f *fixture, a *consumer, _ *kit.Buffer) {
		f.set(func(s *Settings) { s.OmitsArchiving = true })
		f.configureTopic(queueTopic, deadLetterSetting, "false")
		a.wantAnswer(flight.Reject, 0, 0, nil)
		f.wantStored("start 0, 0-0#1 available")
		f.configureTopic(queueTopic, deadLetterSetting, "true")
		time.Sleep(time.Second)
		wantEqual(f, "the letters", f.letters(queueTopic), letterLine("key=0", 0, rejected))
		f.wantStored("start 1")
	})
}

// While the dead-letter topic is unavailable, the broker keeps retrying and drops no record. The
// wait ends when the topic is back, or when the group no longer has a queue.
func TestLettersWaitForAnOutage(t *testing.T) {
	ends := map[*kerr.Error]func(f *fixture){
		kerr.KafkaStorageError: func(f *fixture) { f.set(func(s *Settings) { s.DeadLetterTopic = "" }) },
		kerr.UnknownTopicID:    func(f *fixture) { f.elect(queueTopic, here) },
	}
	for outage, end := range ends {
		withQueue(t, elsewhere, func(f *fixture, a *consumer, logged *kit.Buffer) {
			f.refuseLetters(outage)
			a.wantAnswer(flight.Reject, 0, 3, nil)
			time.Sleep(5 * time.Minute)
			f.wantStored("start 0, 0-3#1 archiving")
			f.wantLogged(logged, "trying again", outage.Message)
			end(f)
			time.Sleep(11 * time.Second)
			f.wantStored("start 4")
		})
	}
}

// If the dead-letter topic is compacted, a dead-letter record without a key gets a unique key. Its
// value is not null, so that it is not a tombstone.
func TestCompactionCannotRemoveLetters(t *testing.T) {
	withQueue(t, here, func(f *fixture, a *consumer, _ *kit.Buffer) {
		f.configureTopic(queueTopic, "cleanup.policy", "compact")
		a.wantAnswer(flight.Reject, 0, 0, nil)
		f.set(func(s *Settings) { s.DeadLetterCopy = false })
		a.wantAnswer(flight.Reject, 1, 2, nil)
		key := keyOf(t0).String()
		wantEqual(f, "the letters", f.letters(queueTopic),
			letterLine("key=0", 0, rejected)+letterLine(key+":1=", 1, rejected)+letterLine(key+":2=", 2, rejected))
		batches, err := f.replica(ident.TopicIDPartition{TopicID: topicID(queueTopic), Partition: 0}).CoordinatorLog().Read(0, 1<<20)
		f.must(err)
		records, _ := recordsIn(f.t, batches)
		wantEqual(f, "whether the letter is a tombstone", records[2].Value == nil, false)
		f.wantStored("start 3")
	})
}

// The dead-letter topic rejects batches that are below max.message.bytes, because its segments are
// tiny. The broker must retry with smaller batches. If a single record is still too large, it
// waits until the group no longer asks for copies.
func TestLettersShrinkUntilTheyFit(t *testing.T) {
	withQueue(t, here, func(f *fixture, a *consumer, _ *kit.Buffer) {
		f.configureTopic(queueTopic, "internal.segment.bytes", "600")
		f.appendValues(record.None, strings.Repeat("v", 600))
		f.produce(t0, 1)
		a.Fetch(f.t.Context(), a.request)
		a.wantAnswer(flight.Reject, 0, 5, nil)
		f.wantStored("start 4, 4-5#1 archiving")
		f.set(func(s *Settings) { s.DeadLetterCopy = false })
		time.Sleep(time.Second)
		f.wantStored("start 6")
		want, got := "", ""
		for offset, copied := range []string{"key=0", "key=1", "key=2", "key=3", "=", "="} {
			want += letterLine(copied, int64(offset), rejected)
		}
		queue := f.replica(ident.TopicIDPartition{TopicID: topicID(queueTopic), Partition: 0})
		for offset := int64(0); offset < queue.Log().EndOffset(); offset = int64(strings.Count(got, "\n")) {
			batch, err := queue.CoordinatorLog().Read(offset, 1)
			f.must(err)
			got += f.showLetters(batch)
		}
		wantEqual(f, "the letters", got, want)
	})
}

// The dead-letter topic is led by another broker. Each batch that is sent there must stay within
// that broker's maximum request size.
func TestLettersFitARequest(t *testing.T) {
	withQueue(t, elsewhere, func(f *fixture, a *consumer, _ *kit.Buffer) {
		f.set(func(s *Settings) { s.DeadLetterMaxBytes = 400 })
		f.answerLetters(func(b record.Batch) *kerr.Error {
			if len(b) > 400 {
				return kerr.NetworkException
			}
			return nil
		})
		a.wantAnswer(flight.Reject, 0, 3, nil)
		f.wantStored("start 4")
	})
}

// The dead-letter topic has message.timestamp.before.max.ms=0, and requests to it take 20 ms. The
// dead-letter records must still be written, although the topic rejects past timestamps.
func TestLetterIsNotTooOld(t *testing.T) {
	withQueue(t, elsewhere, func(f *fixture, a *consumer, logged *kit.Buffer) {
		f.configureTopic(queueTopic, "message.timestamp.before.max.ms", "0")
		f.answerLetters(func(b record.Batch) *kerr.Error {
			time.Sleep(20 * time.Millisecond)
			if b.BaseTimestamp() < time.Now().UnixMilli() {
				return kerr.InvalidTimestamp
			}
			return nil
		})
		a.wantAnswer(flight.Reject, 0, 3, nil)
		time.Sleep(time.Second)
		f.wantStored("start 4")
		wantEqual(f, "the log", logged.String(), "")
	})
}

// A range of offsets goes to the dead-letter topic, but the log has no record at some of them, for
// example after compaction. Such an offset gets an empty dead-letter record only if a consumer
// rejected it. A transaction marker never gets one.
func TestOnlyOffsetsThatHadARecordGetALetter(t *testing.T) {
	withBroker(t, func(f *fixture) {
		f.useQueue()
		f.createQueue(queueTopic, here)
		compacted := record.NewBuilder(record.BuilderOptions{})
		compacted.AppendRecord(record.Record{Offset: 1, Key: []byte("key"), Value: []byte("1")})
		compacted.ReachTo(3)
		_, err := f.replica(t0).Append(compacted.Build(), replica.AcksLeader, replica.NoEpoch, log.Coordinator)
		f.must(err)
		f.produceInTransaction(7, 0)
		f.endTransaction(7, true)
		p, err := f.manager.partition(group, t0)
		f.must(err)
		var got []string
		dead := []flight.Dead{{Range: flight.Range{First: 0, Last: 2}}, {Range: flight.Range{First: 3, Last: 6}, Rejected: true}}
		f.must(newDeadReader(p, dead, func(l letter) error {
			got = append(got, fmt.Sprintf("%d=%s", l.offset, l.value))
			return nil
		}).readAll())
		wantEqual(f, "the letters; 5 is a marker, and 6 is beyond the log", strings.Join(got, " "), "1=1 3= 4=4 6=")
	})
}

func (f *fixture) appendValues(codec record.Codec, values ...string) {
	f.t.Helper()
	builder := record.NewBuilder(record.BuilderOptions{Codec: codec})
	for _, value := range values {
		builder.Append(time.Now().UnixMilli(), nil, []byte(value))
	}
	_, err := f.replica(t0).Append(builder.Build(), replica.AcksLeader, replica.NoEpoch, log.Client)
	f.must(err)
}

// withLargeBatch runs a test in which the consumer has acquired one large compressed batch. The
// test also receives a counter of the records written to the dead-letter topic.
func withLargeBatch(t *testing.T, records int, test func(f *fixture, a *consumer, letters *atomic.Int64)) {
	withBroker(t, func(f *fixture) {
		f.useQueue()
		f.createQueue(queueTopic, elsewhere)
		var letters atomic.Int64
		f.answerLetters(func(b record.Batch) *kerr.Error {
			if len(b) > letterBatchBytes {
				f.t.Errorf("a batch of letters has %d bytes", len(b))
			}
			letters.Add(int64(b.NumRecords()))
			time.Sleep(time.Millisecond)
			return nil
		})
		f.configureTopic(queueTopic, "max.message.bytes", "100000000")
		values := make([]string, records)
		for i := range values {
			values[i] = strings.Repeat("v", 100)
		}
		f.appendValues(record.Zstd, values...)
		a := f.join("a")
		a.Fetch(f.t.Context(), a.request)
		f.diskReads.Store(0)
		test(f, a, &letters)
	})
}

// A consumer rejects every second record of a large batch. The broker must read the batch from disk
// only once, and must write the dead-letter records in batches, not one by one.
func TestLargeBatchIsReadOnceForAllItsLetters(t *testing.T) {
	records := kit.Size(8000, 100_000)
	withLargeBatch(t, records, func(f *fixture, a *consumer, letters *atomic.Int64) {
		types := make([]int8, records)
		for i := range types {
			types[i] = []int8{flight.Reject, flight.Accept}[i%2]
		}
		a.acknowledgeEach(types...)
		time.Sleep(100 * time.Millisecond) // enough to write 100 dead-letter batches
		wantEqual(f, "the letters", letters.Load(), int64(records/2))
		f.wantStored(fmt.Sprint("start ", records))
		if reads := f.diskReads.Load(); reads > 10 {
			f.t.Errorf("the disk was read %d times, want at most 10", reads)
		}
	})
}

// A consumer rejects records of a large batch one at a time. The broker copies each to the
// dead-letter topic, but must not read the batch from disk every time.
func TestSingleRejectionsShareAReading(t *testing.T) {
	const records, rejections = 8000, 200
	withLargeBatch(t, records, func(f *fixture, a *consumer, letters *atomic.Int64) {
		for i := range int64(rejections) {
			a.wantAnswer(flight.Reject, records-1-i, records-1-i, nil)
			time.Sleep(time.Millisecond)
		}
		time.Sleep(time.Second)
		wantEqual(f, "the letters", letters.Load(), rejections)
		if reads := f.diskReads.Load(); reads > rejections/4 {
			f.t.Errorf("the disk was read %d times, want at most %d", reads, rejections/4)
		}
	})
}
