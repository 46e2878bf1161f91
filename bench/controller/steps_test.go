package controller

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	replicas          = 3
	recordsPerRequest = 10_000 // the most metadata records that a controller writes for one request
)

func (c *cluster) registerAll() {
	for i := range c.brokers {
		c.all = append(c.all, &broker{
			c: c, id: firstBrokerID + int32(i), rack: fmt.Sprint("rack-", i%c.racks), dir: ident.NewUUID(), link: c.newLink(),
		})
	}
	c.measure("all brokers register", func() { c.must(inParallel(c.all, (*broker).start)) })
}

func (c *cluster) createAll() {
	names := make([]string, c.topics)
	for i := range names {
		names[i] = fmt.Sprintf("team-%d.events-%d", i%100, i)
	}
	first := min(c.partitions, recordsPerRequest-1)
	c.measure("all topics are created", func() {
		for some := range slices.Chunk(names, recordsPerRequest/(first+1)) {
			c.create(first, some...)
			for have := first; have < c.partitions; have += recordsPerRequest {
				c.grow(some[0], min(have+recordsPerRequest, c.partitions))
			}
		}
		c.await("all partitions", func(image *metadata.Image) bool { return image.NumPartitions() == c.topics*c.partitions })
	})
	c.checkPartitions()
}

// briefCreation is a CreateTopics request that is limited to version 4. In later versions, the
// response lists all settings of each topic.
type briefCreation struct{ *kmsg.CreateTopicsRequest }

func (briefCreation) MaxVersion() int16 { return 4 }

func (c *cluster) create(partitions int, names ...string) {
	req := briefCreation{kmsg.NewPtrCreateTopicsRequest()}
	for _, name := range names {
		req.Topics = append(req.Topics, kmsg.CreateTopicsRequestTopic{
			Topic: name, NumPartitions: int32(partitions), ReplicationFactor: replicas,
		})
	}
	_, err := ask(c.t.Context(), c.admin, req, func(r *kmsg.CreateTopicsResponse) int16 { return r.Topics[0].ErrorCode })
	if !errors.Is(err, kerr.TopicAlreadyExists) { // an earlier try has succeeded
		c.must(err)
	}
}

func (c *cluster) grow(name string, partitions int) {
	req := kmsg.NewPtrCreatePartitionsRequest()
	req.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: name, Count: int32(partitions)}}
	_, err := ask(c.t.Context(), c.admin, req, func(r *kmsg.CreatePartitionsResponse) int16 { return r.Topics[0].ErrorCode })
	c.must(err)
}

// commit waits until the observer has applied all earlier metadata changes. To do so, it creates a
// topic and waits for that topic to appear.
func (c *cluster) commit() {
	name := fmt.Sprint("new-", c.observer.Image().Offset())
	c.create(1, name)
	c.await("topic "+name, func(image *metadata.Image) bool { return image.Topic(name) != nil })
}

// writeSnapshot grows the metadata log until each controller has written a snapshot that includes
// all topics. As filler, it repeatedly changes the quotas of clients with very long names.
func (c *cluster) writeSnapshot() {
	const nameBytes = 20_000
	clients := make([]string, min(c.snapshotBytes/nameBytes, 20))
	for i := range clients {
		clients[i] = fmt.Sprint(strings.Repeat("x", nameBytes), i)
	}
	from := c.observer.Image().Offset()
	var slowest time.Duration
	c.measure("the log is filled until a snapshot", func() {
		for i := range c.snapshotBytes/(len(clients)*nameBytes) + 1 {
			c.setQuotas(int64(i+1), clients...)
		}
		for _, node := range c.nodes {
			kit.Until(c.t, "a snapshot is written", func() bool {
				// A controller may still have been writing the previous snapshot. It then needs
				// another metadata change to trigger the next snapshot.
				c.setQuotas(c.observer.Image().Offset(), "x")
				took, ok := snapshotAfter(node.Log(), from)
				slowest = max(slowest, took)
				return ok
			})
		}
	})
	c.t.Logf("%-42s %7.3f s", "  the snapshot alone, slowest of three", slowest.Seconds())
	c.checkGoal(slowest)
}

var snapshotLine = regexp.MustCompile(`wrote a metadata snapshot.* offset=(\d+) took=(\S+)`)

func snapshotAfter(log string, offset int64) (took time.Duration, ok bool) {
	for _, match := range snapshotLine.FindAllStringSubmatch(log, -1) {
		if at, _ := strconv.ParseInt(match[1], 10, 64); at >= offset {
			took, err := time.ParseDuration(match[2])
			return took, err == nil
		}
	}
	return 0, false
}

func (c *cluster) setQuotas(bytesPerSecond int64, clients ...string) {
	req := kmsg.NewPtrAlterClientQuotasRequest()
	for _, client := range clients {
		req.Entries = append(req.Entries, kmsg.AlterClientQuotasRequestEntry{
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "client-id", Name: &client}},
			Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: float64(bytesPerSecond)}},
		})
	}
	_, err := ask(c.t.Context(), c.admin, req, func(r *kmsg.AlterClientQuotasResponse) int16 { return r.Entries[0].ErrorCode })
	c.must(err)
}

func (c *cluster) roundOfHeartbeats() {
	c.measure("a heartbeat of each broker", func() { c.must(inParallel(c.all, (*broker).beat)) })
}

// applyOneChange measures how long a broker takes to decode one metadata record and build the next
// image.
func (c *cluster) applyOneChange() {
	const rounds = 200
	image := c.observer.Image()
	change := metadata.NewPartitionChangeRecord()
	change.TopicID, change.PartitionID = image.Topic("team-0.events-0").ID, 0
	value := metadata.Versioned{Record: change}.Append(nil)
	began := time.Now()
	for range rounds {
		r, err := metadata.Parse(value)
		delta := metadata.NewDelta(image)
		c.must(errors.Join(err, delta.Apply(r.Record)))
		image = delta.Image(image.Offset()+1, image.Epoch())
	}
	c.t.Logf("%-42s %7d us", "a broker's image after one change", time.Since(began).Microseconds()/rounds)
}

// startFetching makes all brokers fetch the metadata log continuously, starting at its current end.
func (c *cluster) startFetching() (stop func()) {
	from := c.observer.Image().Offset() + 1
	stop = c.inBackground(func(ctx context.Context) error {
		return inParallel(c.all, func(b *broker) (err error) {
			l := c.newLink()
			defer l.close()
			b.fetched.Store(from)
			for err == nil {
				err = b.fetch(ctx, l)
			}
			return err
		})
	})
	c.commit()
	c.awaitFetches()
	return stop
}

func (c *cluster) awaitFetches() {
	offset := c.observer.Image().Offset()
	kit.Until(c.t, "all brokers have fetched the log", func() bool {
		return !slices.ContainsFunc(c.all, func(b *broker) bool { return b.fetched.Load() <= offset })
	})
}

// measureFetched measures the time to run step() and for all brokers to fetch the resulting
// metadata records.
func (c *cluster) measureFetched(name string, step func()) {
	c.checkGoal(c.measure(name, func() {
		step()
		c.awaitFetches()
	}))
}

func (c *cluster) idle() {
	if c.timed {
		c.measure("only heartbeats and long polls", func() { clock.Sleep(c.t.Context(), heartbeatInterval) })
	}
}

func (c *cluster) createOne() { c.measureFetched("one new topic", c.commit) }

func (c *cluster) killBroker(b *broker) {
	c.measureFetched("a broker dies", func() {
		b.kill()
		c.awaitFenced(b)
	})
	c.checkPartitions()
}

func (c *cluster) awaitFenced(stopped ...*broker) {
	for _, b := range stopped {
		c.stopped++
		c.await("a stopped broker as fenced", func(image *metadata.Image) bool { return image.Broker(b.id).Fenced })
	}
}

func (c *cluster) returnBroker(b *broker) {
	byLeader := map[int32][]partitionOf{}
	for p := range allPartitions(c.observer.Image()) {
		if p.IsReplica(b.id) {
			byLeader[p.Leader] = append(byLeader[p.Leader], p)
		}
	}
	c.measureFetched("it returns into all ISRs", func() {
		c.must(b.start())
		c.await("the broker as unfenced", func(image *metadata.Image) bool { return !image.Broker(b.id).Fenced })
		c.must(inParallel(c.all, func(leader *broker) error { return leader.expandISRs(c.observer.Image(), byLeader[leader.id]) }))
		c.commit()
	})
	c.checkPartitions()
}

func (c *cluster) electPreferred() {
	c.measureFetched("all preferred leaders are elected", func() {
		_, err := ask(c.t.Context(), c.admin, kmsg.NewPtrElectLeadersRequest(),
			func(r *kmsg.ElectLeadersResponse) int16 { return r.ErrorCode })
		c.must(err)
		c.await("only preferred leaders", func(image *metadata.Image) bool { return image.NumNotPreferred() == 0 })
	})
}

// shutDownBroker measures a controlled shutdown. The other brokers must confirm the new leaders in
// their heartbeats. They send these immediately, so that the heartbeat interval is not measured.
func (c *cluster) shutDownBroker(b *broker) {
	others := slices.DeleteFunc(slices.Clone(c.all), func(other *broker) bool { return other == b })
	b.silence()
	c.measureFetched("a controlled shutdown", func() {
		kit.Until(c.t, "the broker may stop", func() bool {
			c.must(inParallel(others, (*broker).beat))
			resp, err := b.heartbeat(c.t.Context(), true)
			c.must(err)
			return resp.ShouldShutdown
		})
		c.awaitFenced(b)
	})
	b.kill()
	c.all = others
	c.checkPartitions()
}

func (c *cluster) failOver() {
	c.killed = c.active()
	c.checkGoal(c.measure("failover, until the first change", func() {
		c.killed.Kill()
		c.commit()
	}))
	c.must(inParallel(c.all, (*broker).beat))
	c.checkPartitions()
}

func (c *cluster) coldStart() {
	for _, node := range c.running() {
		node.Kill()
	}
	c.measure("cold start of two, until the first change", func() {
		for _, node := range c.running() {
			node.Restart(c.t)
		}
		c.commit()
	})
	c.must(inParallel(c.all, (*broker).beat))
	c.checkPartitions()
}

// loseRack simulates a power failure of all brokers in a rack. The measurement starts when the
// first of them is fenced.
func (c *cluster) loseRack(rack string) {
	lost := slices.DeleteFunc(slices.Clone(c.all), func(b *broker) bool { return b.rack != rack })
	for _, b := range lost {
		if c.timed {
			b.silence()
		} else {
			b.kill()
		}
	}
	kit.Until(c.t, "a broker is fenced", func() bool { return c.fencings.Load() > c.stopped })
	c.measure(fmt.Sprintf("a rack of %d brokers is lost", len(lost)), func() {
		c.awaitFenced(lost...)
		c.commit()
	})
	c.checkPartitions()
}

// checkPartitions checks that:
//   - only stopped brokers were fenced
//   - each partition spans three racks
//   - each ISR consists of exactly the running replicas, and includes the leader
func (c *cluster) checkPartitions() {
	c.t.Helper()
	if got := c.fencings.Load(); got != c.stopped {
		c.t.Fatalf("brokers were fenced %d times, want %d", got, c.stopped)
	}
	image := c.observer.Image()
	for p := range allPartitions(image) {
		ok := p.InISR(p.Leader)
		for i, id := range p.Replicas {
			b, next := image.Broker(id), image.Broker(p.Replicas[(i+1)%replicas])
			ok = ok && p.InISR(id) != b.Fenced && *b.Rack != *next.Rack
		}
		if !ok {
			c.t.Fatalf("%s-%d is %+v, want three racks, the running replicas as the ISR, and a leader", p.topic.Name, p.index, *p.Partition)
		}
	}
}

type partitionOf struct {
	*metadata.Partition
	topic *metadata.Topic
	index int32
}

func allPartitions(image *metadata.Image) iter.Seq[partitionOf] {
	return func(yield func(partitionOf) bool) {
		for topic := range image.Topics() {
			for index, p := range topic.Partitions {
				if !yield(partitionOf{p, topic, int32(index)}) {
					return
				}
			}
		}
	}
}
