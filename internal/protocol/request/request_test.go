package request

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func respondWith(resp kmsg.Response) Func {
	return func(context.Context, kmsg.Request) (kmsg.Response, error) { return resp, nil }
}

func TestAnEmptyListNeverSelectsAllTopics(t *testing.T) {
	for name, isNull := range map[string]bool{
		"Metadata":        NewMetadata().Topics == nil,
		"DescribeLogDirs": NewDescribeLogDirs().Topics == nil,
		"ElectLeaders":    NewElectLeaders(UncleanElection, nil, 0).Topics == nil,
	} {
		if isNull {
			t.Errorf("%s has a null list of topics, want an empty list", name)
		}
	}
}

func TestMetadataCreatesNoTopic(t *testing.T) {
	if NewMetadata("t").AllowAutoTopicCreation {
		t.Error("the request allows automatic creation")
	}
}

func TestAnEmptyResponseIsNoSuccess(t *testing.T) {
	ctx := t.Context()
	to := Func(func(_ context.Context, req kmsg.Request) (kmsg.Response, error) { return req.ResponseKind(), nil })
	errs := map[string]error{
		"Fetch":        Fetch(ctx, to, NewFetch(Topic{}, 1, FetchFrom(0, NoEpoch, 0, 1)))[0].Err,
		"EnsureTopic":  EnsureTopic(ctx, to, NewTopic("t", 1, 1, nil), 0),
		"AlterConfigs": AlterConfigs(ctx, to, NewAlterConfigs(kmsg.ConfigResourceTypeTopic, ConfigEdits{"t": nil}), ErrorOf),
	}
	_, errs["Produce"] = Produce(ctx, to, Topic{}, 0, nil, 0)
	_, errs["ListOffset"] = ListOffset(ctx, to, ident.TopicPartition{}, NoEpoch, Latest)
	_, errs["DescribeConfigs"] = DescribeConfigs(ctx, to, NewDescribeBrokerConfigs(1), ErrorOf)
	_, errs["DescribeQuorum"] = DescribeQuorum(ctx, to, ErrorOf)
	for name, err := range errs {
		if !errors.Is(err, ErrIncomplete) {
			t.Errorf("%s: got %v, want %v", name, err, ErrIncomplete)
		}
	}
}

func TestFetchReturnsTheResultsInTheOrderOfTheRequest(t *testing.T) {
	var wanted []kmsg.FetchRequestTopicPartition
	var partitions []kmsg.FetchResponseTopicPartition
	for i := range int32(4) {
		wanted = append(wanted, FetchFrom(i, NoEpoch, 0, 1))
		partitions = append(partitions, kmsg.NewFetchResponseTopicPartition())
		partitions[i].Partition = i
	}
	partitions[0].RecordBatches = []byte("batch")
	partitions[1].ErrorCode = kerr.OffsetOutOfRange.Code
	partitions[2].DivergingEpoch.EndOffset = 0
	partitions[3].PreferredReadReplica = 0
	slices.Reverse(partitions)
	to := respondWith(&kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{Partitions: partitions}}})
	got := Fetch(t.Context(), to, NewFetch(Topic{}, 1, wanted...))
	for i, want := range []error{nil, kerr.OffsetOutOfRange, ErrDiverged} {
		if !errors.Is(got[i].Err, want) {
			t.Errorf("partition %d: got %v, want %v", i, got[i].Err, want)
		}
	}
	if string(got[0].Batches) != "batch" || !IsTransient(got[3].Err) {
		t.Errorf("got %v, want a batch first and a transient error last", got)
	}
}

func TestAThrottledFetchEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		to := respondWith(&kmsg.FetchResponse{ThrottleMillis: 7000})
		got := Fetch(ctx, to, NewFetch(Topic{}, 1, FetchFrom(0, NoEpoch, 0, 1)))[0]
		if !errors.Is(got.Err, context.DeadlineExceeded) {
			t.Errorf("got %v, want %v", got.Err, context.DeadlineExceeded)
		}
	})
}

func TestEnsureTopicAcceptsAnExistingTopic(t *testing.T) {
	exists := kmsg.CreateTopicsResponseTopic{ErrorCode: kerr.TopicAlreadyExists.Code, ErrorMessage: new("it exists")}
	to := respondWith(&kmsg.CreateTopicsResponse{Topics: []kmsg.CreateTopicsResponseTopic{exists}})
	if err := EnsureTopic(t.Context(), to, NewTopic("t", 1, 1, nil), 0); err != nil {
		t.Errorf("got %v, want no error", err)
	}
}

func TestASilentControllerCausesATransientError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var respond func(kmsg.Response)
		silent := Controller(func(_ context.Context, _ kmsg.Request, done func(kmsg.Response)) { respond = done })
		if _, err := DescribeQuorum(t.Context(), WithTimeout(silent, time.Second), ErrorOf); !IsTransient(err) {
			t.Errorf("got %v, want a transient error", err)
		}
		respond(nil) // A late response must not block the controller.
	})
}
