package faults

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator/sharestate"
	"gregor/test/kit"
)

// underGroups lists the faults to inject while consumer, share and streams groups run. All these
// groups use the same partition of __consumer_offsets, so one broker coordinates them all.
var underGroups = []fault{
	{"kill the group coordinator", func(s *scene) { s.killed(s.coordinator(0, shareGroup)) }},
	{"pause the group coordinator", func(s *scene) { s.paused(s.coordinator(0, shareGroup)) }},
	{"cut off the group coordinator", func(s *scene) { s.cutOff(s.coordinator(0, shareGroup)) }},
	{"kill a share coordinator", func(s *scene) { s.killed(s.shareCoordinator()) }},
	{"pause a share coordinator", func(s *scene) { s.paused(s.shareCoordinator()) }},
	{"cut off a share coordinator", func(s *scene) { s.cutOff(s.shareCoordinator()) }},
	{"kill a leader", func(s *scene) { s.killed(s.leader(s.partition())) }},
	{"pause a leader", func(s *scene) { s.paused(s.leader(s.partition())) }},
	{"cut off a leader", func(s *scene) { s.cutOff(s.leader(s.partition())) }},
	{"kill members", func(s *scene) { s.members(killed) }},
	{"pause members", func(s *scene) { s.members(paused) }},
	{"cut off members", func(s *scene) { s.members(isolated) }},
}

func (s *scene) shareCoordinator() int {
	return s.coordinator(2, sharestate.Key{Group: shareGroup, TopicID: s.load.(*groups).topicID, Partition: s.partition()}.String())
}

// members kills, pauses or isolates one member of each group, for longer than its session timeout.
// The fate argument selects the fault.
func (s *scene) members(fate int32) {
	host := &s.load.(*groups).fates[s.random.IntN(memberHosts)]
	host.Store(fate)
	s.wait(silence)
	host.Store(healthy)
}

// TestFaultsUnderGroups injects faults while groups consume, and checks these rules:
//   - No partition has two owners in one epoch.
//   - Every group gets every record.
//   - In the share group, each record is accepted once or reaches the dead-letter queue.
func TestFaultsUnderGroups(t *testing.T) {
	playRounds(t, plan{
		faults: underGroups, rounds: *groupRounds, soakRounds: len(underGroups),
		gate: []string{"kill the group coordinator", "cut off a share coordinator", "kill a leader", "pause members"},
	}, func(t testing.TB) *cluster {
		extra := []string{
			"offsets.topic.num.partitions=1", "share.coordinator.state.topic.num.partitions=3",
			"share.coordinator.state.topic.prune.interval.ms=3000",
			"group.streams.initial.rebalance.delay.ms=0",
			"errors.deadletterqueue.auto.create.topics.enable=true", "group.share.record.lock.duration.ms=2000",
		}
		for _, kind := range []string{"group.consumer.", "group.share.", "group.streams."} {
			extra = append(extra, kind+"min.session.timeout.ms=1", kind+"session.timeout.ms=2500",
				kind+"min.heartbeat.interval.ms=1", kind+"heartbeat.interval.ms=100")
		}
		return startClusterWith(t, extra)
	}, startGroups)
}

const (
	consumerGroup, streamsGroup, shareGroup = "consumers", "streams", "sharers"

	deadLetters = "dlq.written"
	memberHosts = 3
)

// groups is the standard workload, plus a consumer group, a share group and a streams group that
// read its topic.
type groups struct {
	*load
	topicID [16]byte
	fates   [memberHosts]atomic.Int32

	mu     sync.Mutex
	owners map[ownership]string
	read   map[string]map[place]bool // by group
	// accepted counts, per record, the Accept acknowledgements that a broker confirmed. An entry of
	// 0 means that one was sent, but its response was lost.
	accepted map[place]int
	commits  map[string]int // by group
}

type place struct {
	partition int32
	offset    int64
}

type ownership struct {
	group            string
	epoch, partition int32
}

func startGroups(t testing.TB, c *cluster) workload {
	g := &groups{
		load: startLoad(t, c), owners: map[ownership]string{}, accepted: map[place]int{}, commits: map[string]int{},
		read: map[string]map[place]bool{consumerGroup: {}, streamsGroup: {}},
	}
	t.Cleanup(g.stop) // in case the rest of this function fails the test
	// Send the config change to every broker. Each responds only after it has applied the change
	// itself.
	for _, addr := range c.seeds() {
		kit.MustTool(t, "configs", "--bootstrap-server", addr, "--alter", "--group", shareGroup,
			"--add-config", "share.auto.offset.reset=earliest,errors.deadletterqueue.topic.name="+deadLetters)
	}
	m, err := c.admin.Metadata(kit.Context(t), topic)
	if err != nil {
		t.Fatal(err)
	}
	g.topicID = m.Topics[topic].ID
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	for host := range memberHosts {
		for _, name := range []string{consumerGroup, streamsGroup, shareGroup} {
			random := rand.New(rand.NewPCG(kit.Seed(), uint64(host)))
			running.Go(func() {
				for life := 0; t.Context().Err() == nil; life++ {
					(&reader{groups: g, group: name, id: fmt.Sprint("m", host, "-", life), fate: &g.fates[host], random: random}).live()
				}
			})
		}
	}
	return g
}

func (g *groups) locked(f func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	f()
}

func (g *groups) groupMoves() {
	g.locked(func() { clear(g.commits) })
	for _, name := range []string{consumerGroup, streamsGroup, shareGroup} {
		kit.Until(g.t, "group "+name+" goes on", func() (ok bool) {
			g.locked(func() { ok = g.commits[name] > 0 })
			return ok
		})
	}
}

func (g *groups) finish() {
	g.load.finish()
	var ends kadm.ListedOffsets
	err := kit.Poll(2*kit.Patience, func() (err error) {
		ends, err = g.c.admin.ListEndOffsets(kit.Context(g.t), topic, deadLetters)
		err = errors.Join(err, ends.Error())
		if err == nil && !g.areAt(ends[topic]) {
			err = errors.New("a group is not at the end of the topic")
		}
		return err
	})
	if err != nil {
		g.t.Fatal(err)
	}
	dead := g.deadLetters()
	g.mu.Lock()
	defer g.mu.Unlock()
	for p, end := range ends[topic] {
		for at := (place{p, 0}); at.offset < end.Offset; at.offset++ {
			confirmed, sent := g.accepted[at]
			if !g.read[consumerGroup][at] || !g.read[streamsGroup][at] ||
				confirmed > 1 || !sent && !dead[at] || confirmed == 1 && dead[at] {
				g.t.Fatalf("%+v: read by consumers %t, by streams %t; accepted %t, confirmed %d times, dead letter %t",
					at, g.read[consumerGroup][at], g.read[streamsGroup][at], sent, confirmed, dead[at])
			}
		}
	}
	g.t.Logf("%d ownerships, %d records accepted, %d dead letters", len(g.owners), len(g.accepted), len(dead))
}

// areAt reports whether the consumer, streams and share groups have all reached the given end
// offsets.
func (g *groups) areAt(ends map[int32]kadm.ListedOffset) bool {
	n := 0
	for _, name := range []string{consumerGroup, streamsGroup} {
		offsets, _ := g.c.admin.FetchOffsets(kit.Context(g.t), name)
		for p, o := range offsets[topic] {
			if o.At == ends[p].Offset {
				n++
			}
		}
	}
	req := kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: shareGroup}}}
	if resp, err := req.RequestWith(kit.Context(g.t), g.c.client); err == nil && len(resp.Groups[0].Topics) == 1 {
		for _, p := range resp.Groups[0].Topics[0].Partitions {
			if p.StartOffset == ends[p.Partition].Offset && p.Lag == 0 {
				n++
			}
		}
	}
	return n == 3*partitions
}

func (g *groups) deadLetters() map[place]bool {
	dead := map[place]bool{}
	for _, r := range kit.ReadPartition(g.t, g.c.seeds()[0], deadLetters, 0, -1) {
		var at place
		if _, err := fmt.Sscan(string(r.Headers[1].Value)+" "+string(r.Headers[2].Value), &at.partition, &at.offset); err != nil {
			g.t.Fatal(err)
		}
		dead[at] = true
	}
	return dead
}
