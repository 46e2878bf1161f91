package source_test

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/mirror/copier"
	"gregor/internal/mirror/source"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// splitSource has five brokers. The stale ones list all five, and name broker 1 as the leader of
// orders-0. The others list only each other, and name broker 5. Each broker's log ends at its id.
type splitSource struct {
	stale []int32
	// isGregor makes the stale brokers leave themselves out too.
	isGregor bool
	gone     int32 // gone is a broker that refuses connections, or 0.
}

func (s splitSource) respond(broker int32, req kmsg.Request) kmsg.Response {
	response := req.ResponseKind()
	switch resp := response.(type) {
	case *kmsg.ApiVersionsResponse:
		resp.ApiKeys = []kmsg.ApiVersionsResponseApiKey{
			{ApiKey: int16(kmsg.Metadata), MaxVersion: 7}, {ApiKey: int16(kmsg.ListOffsets), MaxVersion: 2},
		}
	case *kmsg.MetadataResponse:
		isStale := slices.Contains(s.stale, broker)
		for id := int32(1); id <= 5; id++ {
			if isStale && !s.isGregor || !slices.Contains(s.stale, id) {
				resp.Brokers = append(resp.Brokers, kmsg.MetadataResponseBroker{NodeID: id, Host: "source", Port: id})
			}
		}
		leader := int32(5)
		if isStale {
			leader = 1
		}
		partitions := []kmsg.MetadataResponseTopicPartition{{Leader: leader, LeaderEpoch: leader}}
		resp.Topics = []kmsg.MetadataResponseTopic{{Topic: new("orders"), Partitions: partitions}}
	case *kmsg.ListOffsetsResponse:
		partitions := []kmsg.ListOffsetsResponseTopicPartition{{Offset: int64(broker)}}
		resp.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: "orders", Partitions: partitions}}
	}
	return response
}

// connect returns a client that begins at broker 1.
func (s splitSource) connect(t *testing.T) *source.Cluster {
	cluster := source.New(source.Options{
		Bootstrap:  "source:1",
		Properties: func() (map[string]string, error) { return nil, nil },
		Dial: func(_ context.Context, addr string) (net.Conn, error) {
			broker := int32(kit.MustGet(strconv.Atoi(strings.TrimPrefix(addr, "source:"))))
			if broker == s.gone {
				return nil, net.ErrClosed
			}
			near, far := net.Pipe()
			go serve(t, far, func(req kmsg.Request) kmsg.Response { return s.respond(broker, req) })
			return near, nil
		},
	})
	t.Cleanup(cluster.Close)
	return cluster
}

func TestABrokerThatIsCutOffFromItsControllerIsNotBelievedForLong(t *testing.T) {
	for _, s := range []splitSource{
		{stale: []int32{1}}, {stale: []int32{1, 2, 3}}, {stale: []int32{1}, gone: 3}, {stale: []int32{1, 2, 3, 4}, isGregor: true},
	} {
		t.Run(fmt.Sprint(s), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := s.connect(t)
				for i := range 10 {
					got := cluster.Locate(t.Context(), []copier.Key{{Topic: "orders"}})[0]
					if got.Err != nil || i > 1 && got.Server != 5 {
						t.Fatalf("question %d gives %+v, want broker 5", i+1, got)
					}
					time.Sleep(30 * time.Second)
				}
			})
		})
	}
}

func TestAFailedRequestDoesNotLeadBackToTheBrokerThatIsCutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := splitSource{stale: []int32{1}}.connect(t)
		keys := []copier.Key{{Topic: "orders"}}
		cluster.Locate(t.Context(), keys)
		time.Sleep(time.Second)
		cancelled, cancel := context.WithCancel(t.Context())
		cancel()
		expired, cancel := context.WithTimeout(t.Context(), 0)
		defer cancel()
		for i, ctx := range []context.Context{cancelled, cancelled, cancelled, expired, expired} {
			if _, err := cluster.Describe(ctx); err == nil {
				t.Fatalf("request %d succeeds", i+1)
			}
			if got := cluster.Locate(t.Context(), keys)[0]; got.Err != nil || got.Server != 5 {
				t.Fatalf("after request %d the answer is %+v, want broker 5", i+1, got)
			}
		}
	})
}

func TestTheEndOfALogComesFromItsNewestLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ends := kit.MustGet(splitSource{stale: []int32{1}}.connect(t).Ends(t.Context(), []copier.Key{{Topic: "orders"}}))
		if ends[0].Offset != 5 || ends[0].Error != "" {
			t.Errorf("got %+v, want the end at broker 5", ends[0])
		}
	})
}
