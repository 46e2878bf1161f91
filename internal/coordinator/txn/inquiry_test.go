package txn

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator"
)

// oneRecordLog is an empty log that takes one record, and commits it when the test says so.
type oneRecordLog struct {
	coordinator.Log
	commit chan func(int64)
}

func (oneRecordLog) Append(int32, []byte) (int64, error) { return 0, nil }
func (oneRecordLog) Read(int64, int) ([]byte, error)     { return nil, nil }
func (oneRecordLog) Committed() int64                    { return 0 }
func (oneRecordLog) StartOffset() int64                  { return 0 }
func (oneRecordLog) EndOffset() int64                    { return 0 }

func (l oneRecordLog) OnCommitted(f func(int64)) {
	select {
	case l.commit <- f:
	default:
	}
}

func TestASlowShardDoesNotWithholdTheRulingsOfTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ids := make(chan int64, 1)
		s := NewService(Options{Config: DefaultConfig, ProducerID: func(done func(int64, error)) { done(<-ids, nil) }})
		defer s.Close()
		s.SetPartitions(2)
		var q Inquiry
		for i, id := range []string{"a", "b"} {
			log := oneRecordLog{commit: make(chan func(int64), 1)}
			s.Elected(s.PartitionFor(id), 1, log)
			time.Sleep(time.Second)
			ids <- int64(i)
			s.InitProducerID(id, 1000, nil, func(Producer, *kerr.Error) {})
			time.Sleep(time.Second)
			if id == "a" {
				(<-log.commit)(1)
			}
			q.Shards = append(q.Shards, s.PartitionFor(id))
			q.Doubts = append(q.Doubts, Doubt{Producer: Producer{ID: int64(i)}})
		}
		responses := make(chan *kmsg.AddPartitionsToTxnResponse, 2)
		began := time.Now()
		s.Inquire(q.Request(), func(resp *kmsg.AddPartitionsToTxnResponse) { responses <- resp })
		got, err := AnswerIn(<-responses)
		if took := time.Since(began); err != nil || took > InquiryTimeout ||
			got.Complete || len(got.Rulings) != 1 || got.Rulings[0] != RuledAbort {
			t.Errorf("the answer after %v is %+v (%v), want only the first ruling, in time", took, got, err)
		}
		time.Sleep(time.Minute)
		if len(responses) > 0 {
			t.Error("the inquiry was answered twice")
		}
	})
}
