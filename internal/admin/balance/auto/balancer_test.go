package auto

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/admin/balance/auto/policy"
	"gregor/internal/admin/balance/run"
	"gregor/internal/base/health"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// fixture runs the Balancer of broker 1 against fake brokers, which answer only its queries for
// disk space and settings.
type fixture struct {
	t        *testing.T
	balancer *Balancer
	live     *config.Live
	image    *metadata.Image
	problems health.Board
	log      kit.Buffer

	controller  atomic.Int32
	connections atomic.Int32
	enabledAt2  atomic.Pointer[string] // the balance.auto.enable value that broker 2 reports
}

func newFixture(t *testing.T, controller int32, brokers int32) *fixture {
	values, _, err := config.ParseBroker(map[string]string{"node.id": "1"})
	if err != nil {
		t.Fatal(err)
	}
	ready := make(chan struct{})
	close(ready)
	f := &fixture{t: t, live: config.NewLive(values), image: metadata.NewImage("cluster")}
	f.controller.Store(controller)
	f.enabledAt2.Store(new("true"))
	f.balancer = New(Options{
		NodeID:     1,
		Live:       f.live,
		Controller: func() policy.Controller { return policy.Controller{ID: f.controller.Load()} },
		Connect:    f.connect,
		Ready:      ready,
		Problems:   &f.problems,
		Logger:     slog.New(slog.NewTextHandler(&f.log, nil)),
	})
	t.Cleanup(f.balancer.Close)
	for id := range brokers {
		f.publish(&metadata.RegisterBrokerRecord{BrokerID: id + 1})
	}
	return f
}

func (f *fixture) connect() (run.Client, func()) {
	f.connections.Add(1)
	return func(id int32) kmsg.Requestor { return surveyed{f, id} }, func() { f.connections.Add(-1) }
}

type surveyed struct {
	*fixture
	id int32
}

func (s surveyed) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	switch req.(type) {
	case *kmsg.DescribeLogDirsRequest:
		return req.ResponseKind(), nil
	case *kmsg.DescribeConfigsRequest:
		setting := kmsg.DescribeConfigsResponseResourceConfig{Name: EnableKey, Value: new("true")}
		if s.id == 2 {
			setting.Value = s.enabledAt2.Load()
		}
		return &kmsg.DescribeConfigsResponse{
			Resources: []kmsg.DescribeConfigsResponseResource{{Configs: []kmsg.DescribeConfigsResponseResourceConfig{setting}}},
		}, nil
	}
	s.t.Errorf("broker %d got %s, want only surveys", s.id, kmsg.NameForKey(req.Key()))
	return nil, context.Canceled
}

func apply(t *testing.T, image *metadata.Image, records ...metadata.Record) (*metadata.Delta, *metadata.Image) {
	t.Helper()
	delta := metadata.NewDelta(image)
	for _, r := range records {
		err := delta.Apply(r)
		if err != nil {
			t.Fatal(err)
		}
	}
	return delta, delta.Image(image.Offset()+1, 1)
}

func (f *fixture) publish(records ...metadata.Record) {
	delta, image := apply(f.t, f.image, records...)
	f.image = image
	err := f.live.Update(image.Config(metadata.BrokerConfig, ""), nil)
	if err != nil {
		f.t.Fatal(err)
	}
	f.balancer.Publish(delta, image)
}

func (f *fixture) enable(on bool) {
	f.publish(&metadata.ConfigRecord{ResourceType: int8(metadata.BrokerConfig), Name: EnableKey, Value: new(fmt.Sprint(on))})
}

// createTopic creates a topic whose partitions all have these replicas.
func (f *fixture) createTopic(name string, leader int32, replicas ...int32) {
	id := ident.NewUUID()
	f.publish(&metadata.TopicRecord{Name: name, TopicID: id})
	for index := range int32(4) {
		f.publish(&metadata.PartitionRecord{TopicID: id, PartitionID: index, Replicas: replicas, ISR: replicas, Leader: leader})
	}
}

// hasProblem advances the simulated clock by two hours. It then checks that there is exactly one
// health problem, and that it contains text. An empty text means that no problem is expected.
func (f *fixture) hasProblem(text string) {
	f.t.Helper()
	time.Sleep(2 * time.Hour)
	synctest.Wait()
	got := f.problems.Problems()
	if text == "" && len(got) == 0 || text != "" && len(got) == 1 && strings.Contains(got[0].Detail, text) {
		return
	}
	f.t.Fatalf("got the problems %v, want %q\n%s", got, text, &f.log)
}

func TestModeThatIsOffHasNoConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, 1, 2)
		for _, on := range []bool{false, true, false, true} {
			f.enable(on)
			f.hasProblem("")
			if got := f.connections.Load(); (got == 1) != on {
				t.Errorf("%d clients are open with %s=%v", got, EnableKey, on)
			}
		}
	})
}

func TestFileOfASeparateControllerCountsUnlessTheClusterSaysOtherwise(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, 9, 2)
		passed := "balance.auto.enable=true,balance.auto.dead.broker.ms=5000,balance.auto.interval.ms=0"
		f.publish(&metadata.ConfigRecord{ResourceType: int8(metadata.BrokerConfig), Name: config.ControllerBalancingKey, Value: &passed})
		f.hasProblem("")
		got := policySettings(f.live.Load())
		if f.connections.Load() != 1 || got.DeadBrokerMs != 5000 || got.IntervalMs != 30_000 {
			t.Errorf("got %d clients and %+v, want the mode on, with the valid settings of %s", f.connections.Load(), got, passed)
		}
		f.enable(false)
		f.hasProblem("")
		if f.connections.Load() != 0 {
			t.Error("the mode stays on")
		}
	})
}

func TestEmptyBrokerIsNotFilledDuringAMigration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, 1, 2)
		f.enabledAt2.Store(nil)
		f.createTopic("orders", 2, 2)
		f.enable(true)
		f.hasProblem("broker 2 cannot take part: it runs Apache Kafka")
		if got := strings.Count(f.log.String(), "Apache Kafka"); got != 1 {
			t.Errorf("the log has the reason %d times, want once:\n%s", got, &f.log)
		}
		f.enable(false)
		f.hasProblem("")
	})
}

func TestBrokerSaysThatTheResponsibleOneHasTheModeOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, 1, 2)
		f.enabledAt2.Store(new("false"))
		f.enable(true)
		f.hasProblem("")
		f.controller.Store(2)
		f.hasProblem("broker 2 is responsible, but cannot act: it does not have balance.auto.enable=true")
		f.enabledAt2.Store(new("true"))
		f.hasProblem("")
	})
}

func TestDeadBrokerThatCannotBeReplacedIsAProblemUntilItIsBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, 1, 2)
		f.createTopic("orders", 1, 1, 2)
		f.enable(true)
		f.publish(&metadata.UnregisterBrokerRecord{BrokerID: 2})
		f.hasProblem("topic orders has the replication factor 2")
		if got := strings.Count(f.log.String(), "level=WARN"); got != 1 {
			t.Errorf("the log has %d warnings, want one:\n%s", got, &f.log)
		}
		f.publish(&metadata.RegisterBrokerRecord{BrokerID: 2, BrokerEpoch: 9})
		f.hasProblem("")
	})
}

func TestTopicThatCannotMoveDoesNotKeepOthersAtRisk(t *testing.T) {
	f := newFixture(t, 1, 2)
	f.createTopic("elsewhere", 1, 1, 2)
	f.createTopic("offline", metadata.NoLeader, 3)
	f.createTopic("replicated", 1, 1, 3)
	f.createTopic("wide", 1, 1, 2, 3)
	movable, left := replaceableTopics(f.image, 3)
	if !slices.Equal(movable, []string{"replicated"}) || left == nil || !strings.Contains(left.Error(), "gregor recover") {
		t.Errorf("got %q and the error %v, want the topic replicated and the way to gregor recover", movable, left)
	}
}

func TestTopicThatWouldRefuseWritesDuringAMoveStays(t *testing.T) {
	f := newFixture(t, 1, 2)
	f.createTopic("lenient", 1, 1)
	f.createTopic("replicated", 1, 1, 2)
	f.createTopic("single", 1, 1)
	f.publish(&metadata.ConfigRecord{
		ResourceType: int8(metadata.TopicConfig), ResourceName: "lenient", Name: "min.insync.replicas", Value: new("1"),
	})
	if got := topicsThatStayWritable(f.image, 2); !slices.Equal(got, []string{"lenient", "replicated"}) {
		t.Errorf("got %q, want all but the topic single", got)
	}
}

// The counts of replicas and reassignments are updated incrementally from random metadata changes.
// They must equal the counts computed from scratch from the latest image.
func TestTallyFollowsTheMetadata(t *testing.T) {
	random := rand.New(rand.NewPCG(kit.Seed(), 0))
	image := metadata.NewImage("cluster")
	followed := newTally(image)
	for range 500 {
		name := fmt.Sprint("t", random.IntN(3))
		first := random.Int32N(5)
		replicas := []int32{first, first + 1, first + 2}
		removing := replicas[:random.IntN(2)]
		var records []metadata.Record
		topic := image.Topic(name)
		switch {
		case topic != nil && random.IntN(3) > 0:
			change := metadata.NewPartitionChangeRecord()
			change.TopicID = topic.ID
			change.PartitionID = 0
			change.Replicas = replicas
			change.RemovingReplicas = removing
			records = append(records, change)
		case topic != nil:
			records = append(records, &metadata.RemoveTopicRecord{TopicID: topic.ID})
			fallthrough
		default:
			id := ident.NewUUID()
			records = append(records, &metadata.TopicRecord{Name: name, TopicID: id},
				&metadata.PartitionRecord{TopicID: id, Replicas: replicas})
		}
		var delta *metadata.Delta
		delta, image = apply(t, image, records...)
		followed.apply(delta)
		want := newTally(image)
		if !maps.Equal(followed.replicas, want.replicas) || followed.moving != want.moving {
			t.Fatalf("got %+v, want %+v", followed, want)
		}
	}
}
