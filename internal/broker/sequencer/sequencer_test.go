package sequencer

import (
	"bytes"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kerr"
)

// stalled is a partition that commits nothing.
type stalled struct {
	topic     string
	appendErr error
}

func (p stalled) Topic() string { return p.topic }

func (p stalled) AppendAt([]byte, int32, int64) (replica.Appended, error) {
	return replica.Appended{}, p.appendErr
}

func (stalled) AwaitCommit(int64, int32, func(error)) func() bool { return func() bool { return true } }

func TestFailedAppendSaysWhetherItMayBeStored(t *testing.T) {
	builder := record.NewBuilder(record.BuilderOptions{})
	builder.Append(0, []byte("key"), nil)
	batch := builder.Build()
	valid := Request{Head{Step: Append}, batch}
	schemas := stalled{topic: "_schemas"}
	for name, c := range map[string]struct {
		partition stalled
		req       Request
		want      Outcome
	}{
		"no commit":        {schemas, valid, Outcome{kerr.RequestTimedOut.Code, true}},
		"a failed disk":    {stalled{"_schemas", log.ErrDirOffline}, valid, Outcome{kerr.KafkaStorageError.Code, true}},
		"another offset":   {stalled{"_schemas", log.ErrUnexpectedOffset}, valid, Outcome{kerr.OffsetNotAvailable.Code, false}},
		"too few replicas": {stalled{"_schemas", replica.ErrNotEnoughReplicas}, valid, Outcome{kerr.NotEnoughReplicas.Code, false}},
		"another topic":    {stalled{topic: "orders"}, valid, Outcome{kerr.InvalidTopicException.Code, false}},
		"no epoch": {
			schemas, Request{Head{Step: Append, LeaderEpoch: replica.NoEpoch}, batch}, Outcome{kerr.InvalidRequest.Code, false},
		},
		"no batch":        {schemas, Request{valid.Head, nil}, Outcome{kerr.InvalidRequest.Code, false}},
		"two batches":     {schemas, Request{valid.Head, slices.Concat(batch, batch)}, Outcome{kerr.InvalidRequest.Code, false}},
		"an unknown step": {schemas, Request{Head{Step: 9}, batch}, Outcome{kerr.InvalidRequest.Code, false}},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := New("_schemas", func(metadata.UUID) (Partition, error) { return c.partition, nil })
			if got := s.Serve(t.Context(), &c.req); got.Outcome != c.want {
				t.Errorf("%s: the answer is %+v, want %+v", name, got, c.want)
			}
		})
	}
}

func TestTurnsThatNobodyUsesDelayAWriterOnlyBriefly(t *testing.T) {
	const writersTimeout = LongestWait + time.Second
	synctest.Test(t, func(t *testing.T) {
		s := New("_schemas", nil)
		began := time.Now()
		var writers sync.WaitGroup
		for id := range int32(5) {
			writers.Go(func() {
				got := s.Serve(t.Context(), &Request{Head: Head{Step: AwaitTurn, BrokerID: id}})
				if took := time.Since(began); got.ErrorCode != 0 || took >= writersTimeout {
					t.Errorf("the answer is %+v after %v, want success before %v", got, took, writersTimeout)
				}
			})
		}
		writers.Wait()
	})
}

func FuzzMessages(f *testing.F) {
	f.Add((&Request{Head{Append, 1, [16]byte{2}, 3, 4}, []byte("batch")}).AppendTo(nil))
	f.Add([]byte{1})
	f.Fuzz(func(t *testing.T, src []byte) {
		var req Request
		if req.ReadFrom(src) == nil && !bytes.Equal(req.AppendTo(nil), src) {
			t.Errorf("the request %x is written as %x", src, req.AppendTo(nil))
		}
		var first, second Response
		if first.ReadFrom(src) == nil && (second.ReadFrom(first.AppendTo(nil)) != nil || second != first) {
			t.Errorf("the response %+v is read as %+v", first, second)
		}
	})
}
