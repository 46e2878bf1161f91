package groups

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gregor/internal/coordinator/sharestate"
	"gregor/internal/protocol/ident"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// These share group tests run only against gregor, because they restart the broker or test
// behaviour that Apache Kafka lacks.

func playOurs(t *testing.T, extra []string, play func(*script, *kit.Server)) string {
	t.Parallel()
	broker := kit.Start(t, kit.Options{Ours: true, Extra: slices.Concat(epochSettings, extra)})
	return perform(t, broker.Addr, scene{"ours", func(s *script) { play(s, broker) }}, "1", quick)
}

// expect sends a ShareFetch and checks the acquired offset ranges. Each wanted range is written as
// "firstOffset-lastOffset/deliveryCount".
func (c *sharer) expect(want string) {
	c.s.t.Helper()
	var got []string
	for _, a := range c.send("fetches", c.request(100)) {
		got = append(got, fmt.Sprintf("%d-%d/%d", a.FirstOffset, a.LastOffset, a.DeliveryCount))
	}
	if strings.Join(got, " ") != want {
		c.s.t.Fatalf("got %v, want %s\n%s", got, want, c.s.text.String())
	}
}

func (s *script) crash(broker *kit.Server) {
	broker.Kill()
	broker.Restart(s.t)
	clear(s.calls)
}

func TestShareStateOutlastsPruningAndAKill(t *testing.T) {
	playOurs(t, []string{"share.coordinator.state.topic.prune.interval.ms=50"}, func(s *script, broker *kit.Server) {
		a, b := s.queue(nil, 5)
		a.expect("0-4/1")
		a.acknowledge("some", acks(0, 3, accept, release, accept, reject))
		admin := kadm.NewClient(kit.Client(t, s.addr))
		s.until("only a snapshot is left", func() bool {
			start, _ := admin.ListStartOffsets(kit.Context(t), ident.ShareStateTopic)
			end, _ := admin.ListEndOffsets(kit.Context(t), ident.ShareStateTopic)
			return start[ident.ShareStateTopic][0].Offset+1 == end[ident.ShareStateTopic][0].Offset
		})
		s.crash(broker)
		b.expect("1-1/2 4-4/1")
	})
}

// A share group with share.auto.offset.reset=latest must keep its start offset across a broker
// crash. Looking up the latest offset again would skip records.
func TestLatestIsChosenOnce(t *testing.T) {
	playOurs(t, nil, func(s *script, broker *kit.Server) {
		a, b := s.queue(nil, 5)
		s.configure("share.auto.offset.reset=latest")
		s.until("the start is stored", func() bool {
			a.send("gets nothing", briefly(a.request(1)))
			s.lag()
			return strings.HasSuffix(s.text.String(), "lag 0\n")
		})
		kit.Produce(t, kit.Client(t, s.addr), &kgo.Record{Topic: s.topic})
		s.crash(broker)
		b.expect("5-5/1")
	})
}

func TestLeaderSeesResetAndDeletion(t *testing.T) {
	text := playOurs(t, nil, func(s *script, _ *kit.Server) {
		a, _ := s.queue(nil, 5, 5)
		for _, args := range [][]string{
			{"--delete"}, {"--reset-offsets", "--to-earliest", "--all-topics", "--execute"}, {"--delete-offsets", "--topic", s.topic},
		} {
			a.expect("0-9/1")
			a.acknowledge("all", acks(0, 9, accept))
			a.acknowledge("again", acks(0, 9, accept))
			a.close()
			s.do("a", "leave", 1, s.shareBeat("a", -1))
			kit.MustTool(t, "share-groups", append(args, "--bootstrap-server", s.addr, "--group", s.group)...)
			s.joinShare("a")
		}
		a.expect("0-9/1")
		a.close()
		if _, err := kadm.NewClient(kit.Client(t, s.addr)).DeleteRecords(kit.Context(t), kadm.Offsets{s.topic: {0: {At: 7}}}); err != nil {
			t.Fatal(err)
		}
		a.expect("7-9/2")
	})
	if n := strings.Count(text, `"ErrorCode":121`); n != 3 {
		t.Errorf("%d repeated acknowledgements were refused, want 3", n)
	}
}

func TestLimitOfShareSessions(t *testing.T) {
	text := playOurs(t, []string{"group.share.max.share.sessions=1"}, func(s *script, _ *kit.Server) {
		a, b := s.queue(nil, 1)
		a.expect("0-0/1")
		new(*b).send("is one too many", new(*b).request(1))
		a.close()
		b.expect("0-0/2")
	})
	if !strings.Contains(text, `too many v1 -> {"ErrorCode":133`) {
		t.Error(text)
	}
}

func TestGroupOutgrowsLeftoverState(t *testing.T) {
	playOurs(t, nil, func(s *script, _ *kit.Server) {
		s.queue(nil)
		s.group += "-again"
		left := sharestate.Event{
			Op: sharestate.Initialize, Key: sharestate.Key{Group: s.group, TopicID: s.topicID}, State: sharestate.State{StateEpoch: 3},
		}
		s.do("a", "late request", 0, left.Request())
		if epoch := s.joinShare("a"); epoch != 4 {
			t.Errorf("assigned in epoch %d, want 4", epoch)
		}
	})
}
