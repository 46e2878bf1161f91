package broker

import (
	"bytes"
	"context"
	"errors"
	"math"
	"slices"
	"sync/atomic"
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/replica"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// testValidator is a fake schema validator. A catch-up stands for reading the latest schemas, and
// blocks until the test completes it. The result depends on the record's value:
//   - "garbage" is rejected immediately.
//   - "unknown" is rejected after a catch-up.
//   - "fresh" is accepted once a catch-up has completed.
type testValidator struct {
	checks   atomic.Int64
	caughtUp atomic.Bool
	catchUps chan chan error
}

func (v *testValidator) Check(_ *metadata.Validation, b record.Batch) (bool, error) {
	v.checks.Add(1)
	has := func(value string) bool { return bytes.Contains(b, []byte(value)) }
	if has("garbage") || has("unknown") || has("fresh") && !v.caughtUp.Load() {
		return has("garbage"), &record.RecordErrors{Total: 1, Records: []record.RecordError{{Reason: "no schema"}}}
	}
	return true, nil
}

func (v *testValidator) CatchUp(ctx context.Context) error {
	answer := make(chan error)
	v.catchUps <- answer
	select {
	case err := <-answer:
		v.caughtUp.Store(err == nil)
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (v *testValidator) LacksSubjects(context.Context, string) bool { return false }

func (v *testValidator) next(t *testing.T) chan<- error {
	return kit.Receive(t, "a catch-up", v.catchUps)
}

// validateTopic enables schema validation for the topic "t", and returns the fake validator.
func (tb *testBroker) validateTopic() *testValidator {
	v := &testValidator{catchUps: make(chan chan error, 10)}
	tb.b.validator = v
	tb.publish(&metadata.ConfigRecord{
		ResourceType: int8(metadata.TopicConfig), ResourceName: "t", Name: metadata.ValueValidationKey, Value: new("true"),
	})
	return v
}

func startValidating(t *testing.T) (*testBroker, *testValidator) {
	tb := startBroker(t, nil)
	tb.createTopic("t", 2)
	return tb, tb.validateTopic()
}

// pipeline sends one Produce request per batch to topic "t", without waiting for responses. The
// returned function reads the next responses and compares their errors with its arguments.
func (c *client) pipeline(batches ...[]byte) (expect func(...error)) {
	var requests []kmsg.Request
	for _, b := range batches {
		req := produceRequest(12, "t", 0, -1, b)
		if record.Batch(b).IsTransactional() {
			req.TransactionID = new("tx")
		}
		requests = append(requests, req)
	}
	correlation := c.Corr
	c.Send(requests...)
	return func(answers ...error) {
		c.T.Helper()
		for _, want := range answers {
			correlation++
			got := c.Receive(requests[0], correlation).(*kmsg.ProduceResponse).Topics[0].Partitions[0]
			if err := kerr.ErrorForCode(got.ErrorCode); err != want {
				c.T.Fatalf("request %d: got %v, want %v", correlation, err, want)
			}
		}
	}
}

func (tb *testBroker) expectValues(want ...string) {
	tb.t.Helper()
	if got := values(tb.t, tb.dial().fetch(12, "t", 0)[0].RecordBatches); !slices.Equal(got, want) {
		tb.t.Fatalf("the log has %q, want %q", got, want)
	}
}

func TestValidationHoldsOnlyLaterRequestsOfItsConnection(t *testing.T) {
	tb, v := startValidating(t)
	expect := tb.dial().pipeline(batch("before"), batch("fresh"), batch("after"))
	catchUp := v.next(t)
	expect(nil)
	tb.dial().pipeline(batch("other"))(nil)
	catchUp <- nil
	expect(nil, nil)
	tb.expectValues("0:before", "1:other", "2:fresh", "3:after")
}

func TestValidationRefusesOneOfTheBatchesThatShareAnAppend(t *testing.T) {
	tb, _ := startValidating(t)
	tb.dial().pipeline(batch("a"), batch("b", "garbage"), batch("c"))(nil, kerr.InvalidRecord, nil)
	tb.expectValues("0:a", "1:c")
}

func TestValidationCatchesUpOnceForEachRequest(t *testing.T) {
	tb, v := startValidating(t)
	c := tb.dial()
	req := produceRequest(12, "t", 0, -1, batch("unknown"))
	req.Topics[0].Partitions = append(req.Topics[0].Partitions, kmsg.ProduceRequestTopicPartition{Partition: 1, Records: batch("unknown")})
	for range 3 {
		c.Send(req)
		v.next(t) <- nil
		for _, got := range c.Receive(req, c.Corr).(*kmsg.ProduceResponse).Topics[0].Partitions {
			if got.ErrorCode != kerr.InvalidRecord.Code || len(got.ErrorRecords) != 1 {
				t.Fatalf("got %+v, want INVALID_RECORD with its record", got)
			}
		}
	}
}

func TestValidationKeepsSequencesInAnOutage(t *testing.T) {
	tb, v := startValidating(t)
	c := tb.dial()
	expect := c.pipeline(sequenced(0, 0, "fresh"), sequenced(0, 1, "next"))
	v.next(t) <- errors.New("no leader")
	expect(kerr.NotEnoughReplicas, kerr.NotEnoughReplicas)
	expect = c.pipeline(sequenced(0, 0, "fresh"), sequenced(0, 1, "next"))
	v.next(t) <- nil
	expect(nil, nil)
	tb.expectValues("0:fresh", "1:next")
}

func TestValidationDoesNotRefuseABatchThatWasWritten(t *testing.T) {
	tb := startBroker(t, nil)
	tb.createTopic("t", 1)
	c := tb.dial()
	c.pipeline(sequenced(0, 0, "garbage"))(nil)
	tb.validateTopic()
	c.pipeline(sequenced(0, 0, "garbage"), sequenced(0, 1, "garbage"))(nil, kerr.InvalidRecord)
	tb.expectValues("0:garbage")
}

func TestValidationLetsADamagedBatchBeRetried(t *testing.T) {
	tb, _ := startValidating(t)
	damaged := bytes.Replace(batch("carbage"), []byte("carbage"), []byte("garbage"), 1)
	tb.dial().pipeline(damaged)(kerr.CorruptMessage)
}

func TestValidationInATransaction(t *testing.T) {
	tb, questions := startTransactional(t)
	v := tb.validateTopic()
	var batches [][]byte
	for i, value := range []string{"a", "fresh", "garbage"} {
		batches = append(batches, txnProduce(12, 7, 0, int32(i), value).Topics[0].Partitions[0].Records)
	}
	expect := tb.dial().pipeline(batches...)
	v.next(t) <- nil
	kit.Receive(t, "the verification", questions).answer(nil)
	expect(nil, nil, kerr.InvalidRecord)
	tb.expectValues("0:a", "1:fresh")
}

func TestValidationWithoutAcks(t *testing.T) {
	tb, v := startValidating(t)
	c := tb.dial()
	c.Send(produceRequest(12, "t", 0, 0, batch("fresh")), produceRequest(12, "t", 0, 0, batch("garbage")))
	v.next(t) <- nil
	c.Ended()
	tb.expectValues("0:fresh")
}

func TestValidationOutlastsInvalidSettings(t *testing.T) {
	tb := startNode(t, testNode, nil, func(o *replica.Options) {
		o.TopicConfig = func(string, map[string]string) (replica.TopicConfig, error) {
			return replica.TopicConfig{}, errors.New("invalid")
		}
	})
	tb.publish(tb.registration)
	tb.createTopic("t", 1)
	tb.validateTopic()
	tb.dial().pipeline(batch("garbage"))(kerr.InvalidRecord)
}

func TestValidationCostsOtherTopicsNothing(t *testing.T) {
	tb, v := startValidating(t)
	tb.createTopic("plain", 1, metadata.ValueValidationKey, "false")
	c := tb.dial()
	frame, answer := c.Encode(produceRequest(12, "plain", 0, -1, batch("garbage"))), make([]byte, 1<<10)
	allocations := math.Inf(1)
	// Take the minimum, because pools drop objects at random under the race detector.
	for range 300 {
		allocations = min(allocations, testing.AllocsPerRun(1, func() { roundTripRaw(t, c.Net, frame, answer) }))
	}
	if allocations > 0 || v.checks.Load() > 0 {
		t.Errorf("%v allocations for each request and %d checks, want none", allocations, v.checks.Load())
	}
}
