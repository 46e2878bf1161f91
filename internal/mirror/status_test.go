package mirror

import (
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// answerOf returns the answer of a broker about the mirror "dr", whose topic has two partitions.
func answerOf(offset int64, state metadata.MirrorState, led ...Partition) *Answer {
	return &Answer{Offset: offset, Responsible: 1, Mirrors: []Mirror{{
		Mirror: metadata.Mirror{Name: "dr", State: state},
		Topics: []Topic{{Name: "t", State: state, Partitions: led, Detail: TopicDetail{Partitions: 2}}},
	}}}
}

func ledBy(leader, partition, epoch int32, lag int64) Partition {
	return Partition{Partition: partition, Leader: leader, Lag: lag, Detail: PartitionDetail{Epoch: epoch, Obeys: true}}
}

// cluster returns a Client whose broker i+1 gives answers[i], or fails if that is nil.
func cluster(answers ...*Answer) Client {
	return func(id int32) kmsg.Requestor {
		return request.Func(func(context.Context, kmsg.Request) (kmsg.Response, error) {
			if id == AnyBroker {
				resp := kmsg.NewPtrMetadataResponse()
				for i := range answers {
					resp.Brokers = append(resp.Brokers, kmsg.MetadataResponseBroker{NodeID: int32(i + 1)})
				}
				return resp, nil
			}
			if answers[id-1] == nil {
				return nil, errors.New("no answer")
			}
			resp := kmsg.NewPtrDescribeClusterResponse()
			answers[id-1].Put(&resp.UnknownTags)
			return resp, nil
		})
	}
}

func collectOne(t *testing.T, answers ...*Answer) Mirror {
	t.Helper()
	status, err := Collect(t.Context(), cluster(answers...), Question{Kind: AskStatus})
	if err != nil || len(status.Mirrors) != 1 {
		t.Fatalf("got %+v and %v, want one mirror", status, err)
	}
	return status.Mirrors[0]
}

const following = metadata.MirrorFollowing

func TestEachPartitionComesFromItsNewestLeader(t *testing.T) {
	former, current := answerOf(8, following, ledBy(1, 0, 4, 3), ledBy(1, 1, 4, 900)), answerOf(9, following, ledBy(2, 1, 5, 7))
	for _, answers := range [][]*Answer{{former, current}, {current, former}} {
		m := collectOne(t, answers...)
		if want := []Partition{ledBy(1, 0, 4, 3), ledBy(2, 1, 5, 7)}; !slices.Equal(m.Topics[0].Partitions, want) || !m.IsSettled {
			t.Errorf("got %+v, want a settled mirror with %+v", m, want)
		}
	}
}

func TestASilentBrokerDoesNotLookHealthy(t *testing.T) {
	m := collectOne(t, nil, answerOf(9, following, ledBy(2, 1, 5, 7)))
	topic := &m.Topics[0]
	if lag, _, unknown := topic.Lag(); lag != 7 || unknown != 1 || topic.Failing() != 1 || topic.Partitions[0].Detail.Obeys {
		t.Errorf("got %+v, want an error and an unknown lag for partition 0", topic)
	}
	if len(m.Warnings) != 1 || !strings.Contains(m.Warnings[0], "Broker 1 does not answer") {
		t.Errorf("got the warnings %q, want one about the broker that runs the rounds", m.Warnings)
	}
	if _, err := Collect(t.Context(), cluster(nil, nil), Question{Kind: AskStatus}); err == nil {
		t.Error("Collect succeeds although no broker answers")
	}
}

func TestALeaderWithOlderMetadataDoesNotObey(t *testing.T) {
	replaced := answerOf(8, metadata.MirrorPaused, ledBy(1, 0, 4, 0))
	replaced.Mirrors[0].Topics[0].ID[0] = 1
	for name, older := range map[string]*Answer{
		"another state": answerOf(8, following, ledBy(1, 0, 4, 0)), "another topic": replaced, "no mirror": {Offset: 8},
	} {
		m := collectOne(t, older, answerOf(9, metadata.MirrorPaused, ledBy(2, 1, 4, 0)))
		partitions := m.Topics[0].Partitions
		if m.State != metadata.MirrorPaused || m.IsSettled || partitions[0].Detail.Obeys || !partitions[1].Detail.Obeys {
			t.Errorf("%s: got %+v, want a paused mirror that is not settled, in which only partition 1 obeys", name, m)
		}
	}
}

func TestTwoBrokersThatRunTheRoundsDoNotRepeatAnError(t *testing.T) {
	first, second := answerOf(9, following), answerOf(9, following)
	first.Mirrors[0].Round = Round{Errors: []string{"a"}, OffsetsCopiedMs: 20}
	second.Mirrors[0].Round = Round{Errors: []string{"a", "b"}, OffsetsCopiedMs: 10}
	if m := collectOne(t, first, second); !slices.Equal(m.Errors, []string{"a", "b"}) || m.OffsetsCopiedMs != 20 {
		t.Errorf("got %+v, want the errors a and b, and the later time", m.Round)
	}
}

func TestAnAnswerWithAnImpossibleNumberOfPartitionsIsRefused(t *testing.T) {
	for _, count := range []int32{-1, math.MaxInt32} {
		a := answerOf(9, following)
		a.Mirrors[0].Topics[0].Detail.Partitions = count
		if _, err := Collect(t.Context(), cluster(a), Question{Kind: AskStatus}); err == nil {
			t.Errorf("Collect accepts %d partitions", count)
		}
	}
}

// In a reverse, a broker adds up the answers of another cluster.
func FuzzAnswersOfAnotherCluster(f *testing.F) {
	f.Add([]byte(`{"Mirrors": [{"topics": [{"partitions": [{"partition": -1}, {"partition": 1}], "detail": {"Partitions": 1}}]}]}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		resp := kmsg.NewPtrDescribeClusterResponse()
		resp.UnknownTags.Set(questionTag, text)
		a, err := answerIn(resp, AskStatus)
		if err != nil || checkPartitionCounts(a.Mirrors) != nil {
			return
		}
		mirrors, _ := merge([]*Answer{&a, &a})
		for _, m := range mirrors {
			for _, topic := range m.Topics {
				for i, p := range topic.Partitions {
					if int(p.Partition) != i {
						t.Errorf("partition %d is at position %d", p.Partition, i)
					}
				}
			}
		}
	})
}
