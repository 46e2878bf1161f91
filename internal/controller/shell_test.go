package controller

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/config"
	"gregor/internal/controller/journal"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// memJournal is a journal in memory. Batches are committed at once, or when the test says so.
type memJournal struct {
	mu      sync.Mutex
	h       journal.Handler
	held    bool // new batches stay uncommitted until the test releases them
	batches []journal.Batch
	waiting []journal.Batch
	epoch   int32
	next    int64
	saved   []journal.Snapshot
	values  [][]byte // the record values of the last snapshot
	broken  error
	unsaved error // the error that Save returns
}

func (j *memJournal) Start(h journal.Handler) error {
	j.h = h
	return h.Commit(j.batches)
}

// Campaign makes the node the leader in a new epoch. An empty batch stands in for the LeaderChange
// record.
func (j *memJournal) Campaign() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.epoch++
	j.commit(journal.Batch{Offset: j.next, LastOffset: j.next, Epoch: j.epoch})
	j.next++
	j.h.Lead(j.epoch, j.next)
}

func (j *memJournal) commit(b journal.Batch) {
	j.batches = append(j.batches, b)
	if err := j.h.Commit([]journal.Batch{b}); err != nil {
		panic(err)
	}
}

func (j *memJournal) Append(epoch int32, offset, timestampMs int64, values [][]byte) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	switch {
	case j.broken != nil:
		return j.broken
	case epoch != j.epoch:
		return journal.ErrNotLeader
	case offset != j.next:
		return journal.ErrUnexpectedOffset
	}
	b := journal.Batch{
		Offset: offset, LastOffset: offset + int64(len(values)) - 1, Epoch: epoch, TimestampMs: timestampMs, Values: values, SizeBytes: 100,
	}
	j.next = b.LastOffset + 1
	if j.held {
		j.waiting = append(j.waiting, b)
	} else {
		j.commit(b)
	}
	return nil
}

func (j *memJournal) hold() { j.mu.Lock(); j.held = true; j.mu.Unlock() }

func (j *memJournal) release() {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, b := range j.waiting {
		j.commit(b)
	}
	j.waiting, j.held = nil, false
}

// depose drops uncommitted batches and follows another leader.
func (j *memJournal) depose() {
	j.mu.Lock()
	j.epoch++
	if len(j.waiting) > 0 {
		j.next = j.waiting[0].Offset
	}
	j.waiting, j.held = nil, false
	epoch := j.epoch
	j.mu.Unlock()
	j.h.Follow(epoch, 2)
}

func (j *memJournal) Save(_ context.Context, s journal.Snapshot) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.unsaved != nil {
		return j.unsaved
	}
	j.saved, j.values = append(j.saved, s), nil
	for v, err := range s.Values {
		if err != nil {
			return err
		}
		j.values = append(j.values, bytes.Clone(v))
	}
	return nil
}

func (j *memJournal) Status() journal.Status { return journal.Status{Voters: []int32{1}} }
func (j *memJournal) Close() error           { return nil }

func (j *memJournal) Resign(context.Context) error { return nil }

// shell returns a controller on a memJournal. The test must run in a synctest bubble.
func shell(t *testing.T, props map[string]string) (*Controller, *memJournal) {
	t.Helper()
	return shellOn(t, props, &memJournal{})
}

func shellOn(t *testing.T, props map[string]string, j *memJournal) (*Controller, *memJournal) {
	t.Helper()
	all := map[string]string{"node.id": "1"}
	for k, v := range props {
		all[k] = v
	}
	values, _, err := config.ParseBroker(all)
	if err != nil {
		t.Fatal(err)
	}
	c, err := Open(t.Context(), Options{NodeID: 1, ClusterID: "test", Journal: j, Config: config.NewLive(values)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	if err := c.WaitActive(t.Context()); err != nil {
		t.Fatal(err)
	}
	return c, j
}

func createRequest(name string) *kmsg.CreateTopicsRequest {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version = 7
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, 1, 1
	req.Topics = append(req.Topics, topic)
	return req
}

func codeOf(resp kmsg.Response) error {
	return kerr.ErrorForCode(resp.(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode)
}

// publications is a metadata publisher that records the images it receives.
type publications struct {
	c      *Controller
	topics []string
	images []*metadata.Image
}

func (p *publications) Publish(delta *metadata.Delta, image *metadata.Image) {
	for t := range delta.Topics() {
		what := "changed "
		if t.Created() {
			what = "created "
		} else if t.Deleted() {
			what = "deleted "
		}
		p.topics = append(p.topics, what+t.Name())
	}
	p.images = append(p.images, image)
}

// The controller replies to a request only after its records are committed and published. A request
// that writes nothing must wait too, if its result depends on uncommitted records.
func TestReplyWaitsForCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, j := shell(t, nil)
		registerOne(t, c)
		p := &publications{c: c}
		if err := c.AddControllerPublisher(t.Context(), p); err != nil {
			t.Fatal(err)
		}
		j.hold()
		var replies []string
		note := func(name string) func(kmsg.Response) {
			return func(r kmsg.Response) { replies = append(replies, fmt.Sprint(name, " ", codeOf(r), " ", len(p.topics))) }
		}
		c.Do(t.Context(), Caller{}, createRequest("a"), note("first"))
		c.Do(t.Context(), Caller{}, createRequest("a"), note("second"))
		synctest.Wait()
		if len(replies) != 0 {
			t.Fatalf("replies before the commit: %q", replies)
		}
		j.release()
		synctest.Wait()
		want := fmt.Sprint([]string{"first <nil> 1", "second TOPIC_ALREADY_EXISTS: Topic with this name already exists. 1"})
		if got := fmt.Sprint(replies); got != want {
			t.Fatalf("replies %s\nwant    %s", got, want)
		}
	})
}

// A controller that loses its leadership must drop its uncommitted changes, and answer their
// requests with NOT_CONTROLLER.
func TestDeposedControllerDropsUncommittedChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, j := shell(t, nil)
		registerOne(t, c)
		j.hold()
		var answer kmsg.Response
		c.Do(t.Context(), Caller{}, createRequest("lost"), func(r kmsg.Response) { answer = r })
		synctest.Wait()
		j.depose()
		synctest.Wait()
		if answer == nil || !errors.Is(codeOf(answer), kerr.NotController) {
			t.Fatalf("answer %v", answer)
		}
		if got := do[*kmsg.CreateTopicsResponse](t, c, createRequest("b")); !errors.Is(codeOf(got), kerr.NotController) {
			t.Fatalf("while another leads: %v", codeOf(got))
		}
		if c.Leader() != 2 {
			t.Fatalf("leader %d", c.Leader())
		}
		j.Campaign()
		synctest.Wait()
		if got := do[*kmsg.CreateTopicsResponse](t, c, createRequest("lost")); codeOf(got) != nil {
			t.Fatalf("after becoming leader again: %v", codeOf(got))
		}
	})
}

// A broker that sends no heartbeats is fenced when its session expires, without any other event.
func TestExpiredSessionFencesTheBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := shell(t, map[string]string{"broker.session.timeout.ms": "9000"})
		registerOne(t, c)
		time.Sleep(8 * time.Second)
		synctest.Wait()
		if c.Image().Broker(1).Fenced {
			t.Fatal("fenced before its session expired")
		}
		time.Sleep(time.Second + time.Millisecond)
		synctest.Wait()
		if !c.Image().Broker(1).Fenced {
			t.Fatal("not fenced after its session expired")
		}
	})
}

func TestNegativeSessionTimeoutLetsTheControllerRest(t *testing.T) {
	values, _, err := config.ParseBroker(map[string]string{"node.id": "1", "broker.session.timeout.ms": "-1"})
	if err != nil {
		t.Fatal(err)
	}
	m, err := newMachine("C", metadata.NewImage("C"), 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, nextMs := m.tick(env{nowMs: 1, config: values}); nextMs <= 0 {
		t.Errorf("a controller without brokers wants its next tick in %d ms", nextMs)
	}
}

// A snapshot of the full metadata must be written whenever the log has grown by
// metadata.log.max.record.bytes.between.snapshots.
func TestSnapshotIsWrittenAfterEnoughBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, j := shell(t, map[string]string{
			"metadata.log.max.record.bytes.between.snapshots": "1000", "metadata.log.max.snapshot.interval.ms": "0",
		})
		registerOne(t, c)
		for i := range 25 {
			if got := do[*kmsg.CreateTopicsResponse](t, c, createRequest(fmt.Sprint("t", i))); codeOf(got) != nil {
				t.Fatal(codeOf(got))
			}
			synctest.Wait()
		}
		j.mu.Lock()
		defer j.mu.Unlock()
		if len(j.saved) != 2 {
			t.Fatalf("%d snapshots of 28 batches of 100 bytes, want 2", len(j.saved))
		}
		delta := metadata.NewDelta(metadata.NewImage("test"))
		for _, v := range j.values {
			r, err := metadata.Parse(v)
			if err != nil {
				t.Fatal(err)
			}
			if err := delta.Apply(r.Record); err != nil {
				t.Fatal(err)
			}
		}
		if image := delta.Image(0, 0); image.NumTopics() == 0 || image.Broker(1) == nil || len(image.Features()) == 0 {
			t.Fatalf("the snapshot has %d topics", image.NumTopics())
		}
	})
}

// Records between BeginTransaction and EndTransaction are published in one step, or not at all
// (KIP-868).
func TestMetadataTransactionIsPublishedAtomically(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, j := shell(t, nil)
		p := &publications{c: c}
		if err := c.AddPublisher(t.Context(), p); err != nil {
			t.Fatal(err)
		}
		put := func(records ...metadata.Record) {
			j.mu.Lock()
			defer j.mu.Unlock()
			values := encode(c.Image(), records)
			j.commit(journal.Batch{Offset: j.next, LastOffset: j.next + int64(len(values)) - 1, Epoch: j.epoch, Values: values})
			j.next += int64(len(values))
		}
		topic := func(n byte) *metadata.TopicRecord {
			return &metadata.TopicRecord{Name: string('a' + rune(n)), TopicID: metadata.UUID{n + 1, 15: 200}}
		}
		put(topic(0), &metadata.BeginTransactionRecord{}, topic(1))
		put(topic(2))
		synctest.Wait()
		if got := fmt.Sprint(p.topics); got != "[created a]" {
			t.Fatalf("published during the transaction: %s", got)
		}
		put(topic(3), &metadata.EndTransactionRecord{})
		put(&metadata.BeginTransactionRecord{}, topic(4), &metadata.AbortTransactionRecord{}, topic(5))
		synctest.Wait()
		if got := fmt.Sprint(p.topics); got != "[created a created b created c created d created f]" {
			t.Fatalf("published after the transaction: %s", got)
		}
		if c.Image().Topic("e") != nil {
			t.Fatal("the image has records of an aborted transaction")
		}
	})
}

// An inconsistent record stops the controller, which reports the error.
func TestInconsistentLogIsFatal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var failed error
		c, j := shell(t, nil)
		c.o.OnFail = func(err error) { failed = err }
		j.mu.Lock()
		j.commit(journal.Batch{
			Offset: j.next, LastOffset: j.next, Epoch: j.epoch, Values: encode(c.Image(), []metadata.Record{&metadata.RemoveTopicRecord{}}),
		})
		j.mu.Unlock()
		synctest.Wait()
		if !errors.Is(failed, metadata.ErrInconsistent) {
			t.Fatalf("failed with %v", failed)
		}
		if got := do[*kmsg.CreateTopicsResponse](t, c, createRequest("b")); !errors.Is(codeOf(got), kerr.NotController) {
			t.Fatalf("reply after the failure: %v", codeOf(got))
		}
	})
}

// A log written by Apache Kafka has features that this program does not support. Their levels are
// lowered, so that brokers can register.
func TestUnsupportedFeatureLevelsAreLowered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := []metadata.Record{
			&metadata.FeatureLevelRecord{Name: metadata.MetadataVersionFeature, FeatureLevel: 30},
			&metadata.FeatureLevelRecord{Name: "of.the.future", FeatureLevel: 2},
		}
		c, _ := shellOn(t, nil, &memJournal{next: 2, batches: []journal.Batch{{LastOffset: 1, Values: encode(metadata.NewImage(""), log)}}})
		synctest.Wait()
		registerOne(t, c)
		if got := fmt.Sprint(c.Image().Features()); got != "map[metadata.version:30]" {
			t.Fatalf("features %s", got)
		}
	})
}

// The controller's periodic tick fails because the leader epoch has changed, and the same node
// leads again at once. The timer must be set again, or broker sessions would never expire.
func TestTicksGoOnWhenTheNodeLeadsAgainRightAfterAFailedTick(t *testing.T) {
	j := &memJournal{}
	var logged bytes.Buffer
	c, err := Open(t.Context(), Options{
		NodeID: 1, ClusterID: "test", Journal: j, Config: config.NewLive(newBenchCluster(t, 0).e.config), Stepped: true,
		Logger: slog.New(slog.NewTextHandler(&logged, &slog.HandlerOptions{Level: slog.LevelError})),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for c.StepLoader() {
		c.Step()
	}
	c.decide(event{}, decision{records: []metadata.Record{&metadata.RegisterBrokerRecord{BrokerID: 2}}})
	c.machine.soft.renew(2, c.clock.MonotonicMs()-60_000, 0)
	j.Campaign()
	// This tick tries to fence broker 2. The write fails, because it carries the old leader epoch.
	c.Tick()
	c.StepLoader()
	if next, _ := c.Step(); next <= 0 || next >= time.Hour {
		t.Errorf("the new machine sets the timer to %v, want a part of a session", next)
	}
	if logged.Len() > 0 {
		t.Errorf("a change of the leader is part of each rolling restart, but the log has an error: %s", &logged)
	}
}
