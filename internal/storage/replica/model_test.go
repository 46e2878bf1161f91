package replica

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// model is a simulated cluster that takes random steps. These invariants are checked after every
// step:
//   - Records below any replica's high watermark never change.
//   - A high watermark never decreases while its broker runs.
//   - Every member of the ISR has all committed records.
//
// In the end all logs must be identical and contain every acknowledged record.
type model struct {
	*world
	rnd   *rand.Rand
	power bool // also simulate power failures, with flush.messages=1

	links     map[[2]int32][]*exchange
	ghosts    []ghost // requests still in flight on broken connections
	cutOff    map[[2]int32]bool
	isolated  map[int32]bool // brokers that cannot reach the controller
	next      int            // the value of the next produced record
	committed []string       // the committed values, indexed by offset
	acked     map[int64]string
	highest   map[int32]int64    // each broker's highest high watermark since it started
	damaged   map[int32]*log.Log // by broker: a damaged log that must be fetched again
	slow      int                // the slowdown factor for sending responses
	anew      int                // the number of damaged replicas that were fetched again
	cut       int                // responses that the leader could not send to their end
}

// exchange is a request from one broker to another, with its response.
type exchange struct {
	req  kmsg.Request
	resp kmsg.Response
	// rest is set while the response's records are still being sent from the segment file. The log
	// may change during that time.
	rest *log.Slice
	sent int
}

type ghost struct {
	to  int32
	req kmsg.Request
}

func newModel(t *testing.T, seed uint64, power bool) *model {
	m := &model{
		world: newWorld(t, 1, 2, 3), rnd: rand.New(rand.NewPCG(seed, 0)), power: power,
		links: make(map[[2]int32][]*exchange), cutOff: make(map[[2]int32]bool), isolated: make(map[int32]bool),
		acked: make(map[int64]string), highest: make(map[int32]int64), damaged: make(map[int32]*log.Log),
	}
	m.alterBy = func(id int32) (fail, lost bool) {
		return m.isolated[id] || m.rnd.IntN(5) == 0, m.rnd.IntN(8) == 0
	}
	m.lag = 4 * time.Second
	m.slow = 1 + 10*m.rnd.IntN(2)
	m.partitionMax = 100 // a batch at a time, so that a follower that lags catches up in many steps
	if m.rnd.IntN(2) == 0 {
		m.partitionMax = 1000
	}
	minISR, flush := fmt.Sprint(1+m.rnd.IntN(2)), "1"
	records := []metadata.Record{
		&metadata.FeatureLevelRecord{Name: metadata.MetadataVersionFeature, FeatureLevel: metadata.MaxMetadataVersion},
		&metadata.ConfigRecord{ResourceType: int8(metadata.TopicConfig), ResourceName: "t", Name: "min.insync.replicas", Value: &minISR},
	}
	if power {
		records = append(records, &metadata.ConfigRecord{
			ResourceType: int8(metadata.TopicConfig), ResourceName: "t", Name: "flush.messages", Value: &flush,
		})
	}
	m.publish(records...)
	m.assignDirs = m.assign
	for _, id := range m.ids() {
		m.brokers[id].manager.o.AssignDirs = m.assign
	}
	m.topic("t", 1, 2, 3)
	return m
}

func (m *model) any() int32 { return int32(1 + m.rnd.IntN(3)) }

func (m *model) step() {
	switch n := m.rnd.IntN(1030); {
	case n < 120:
		m.append()
	case n < 350:
		m.send()
	case n < 550:
		m.serve()
	case n < 750:
		m.take()
	case n < 880:
		if b := m.brokers[m.any()]; b.up && b.seen < len(m.steps) && !m.isolated[b.id] {
			b.step()
		}
	case n < 930:
		m.clock = m.clock.Add(time.Duration(m.rnd.IntN(1500)) * time.Millisecond)
		if b := m.brokers[m.any()]; b.up {
			b.manager.Tick()
		}
	case n < 936:
		m.breakLink(m.any(), m.any())
	case n < 944:
		link := [2]int32{m.any(), m.any()}
		m.cutOff[link] = !m.cutOff[link] && m.rnd.IntN(2) == 0
	case n < 952:
		id := m.any()
		m.isolated[id] = !m.isolated[id] && m.rnd.IntN(2) == 0
	case n < 957:
		m.down(m.any())
	case n < 980:
		m.comeBack(m.any())
	case n < 984:
		m.fenceOne(m.any())
	case n < 990:
		m.moveLeader()
	case n < 1000:
		if len(m.ghosts) > 0 {
			g := m.ghosts[0]
			m.ghosts = m.ghosts[1:]
			if b := m.brokers[g.to]; b.up {
				b.manager.Serve(g.req)
			}
		}
	case n < 1008:
		m.damage(m.any())
	default:
		m.copyAnew(m.any())
	}
}

// busy picks a random working connection between two brokers. It considers only connections for
// which wants(queued requests) is true.
func (m *model) busy(wants func(q []*exchange) bool) (link [2]int32, ok bool) {
	var all [][2]int32
	for _, from := range m.ids() {
		for _, to := range m.ids() {
			if l := [2]int32{from, to}; wants(m.links[l]) && !m.cutOff[l] {
				all = append(all, l)
			}
		}
	}
	if len(all) == 0 {
		return link, false
	}
	return all[m.rnd.IntN(len(all))], true
}

// append produces a batch to a random broker. It has no effect unless that broker considers itself
// the leader.
func (m *model) append() {
	b := m.brokers[m.any()]
	if !b.up {
		return
	}
	p, err := b.manager.Partition("t", 0)
	if err != nil {
		return
	}
	build := record.NewBuilder(record.BuilderOptions{})
	first := m.next
	for range 1 + m.rnd.IntN(3) {
		build.Append(m.clock.UnixMilli(), nil, []byte(fmt.Sprint(m.next)))
		m.next++
	}
	info, err := p.Append(build.Build(), AcksAll, NoEpoch, log.Client)
	if err != nil {
		return
	}
	p.AwaitCommit(info.LastOffset, info.LeaderEpoch, func(err error) {
		if err != nil {
			return
		}
		for o := info.FirstOffset; o <= info.LastOffset; o++ {
			m.acked[o] = fmt.Sprintf("%d@%d", first+int(o-info.FirstOffset), info.LeaderEpoch)
		}
	})
}

func (m *model) send() {
	for range 4 {
		from, to := m.any(), m.any()
		link := [2]int32{from, to}
		if a := m.brokers[from]; from != to && a.up && !m.cutOff[link] {
			if req := a.manager.NextFetch(to); req != nil {
				m.links[link] = append(m.links[link], &exchange{req: serialized(m.t, req)})
				return
			}
		}
	}
}

func unserved(q []*exchange) int {
	return slices.IndexFunc(q, func(e *exchange) bool { return e.resp == nil })
}

func (m *model) serve() {
	link, ok := m.busy(func(q []*exchange) bool { return unserved(q) >= 0 })
	if ok && m.brokers[link[1]].up {
		e := m.links[link][unserved(m.links[link])]
		if req, ok := e.req.(*kmsg.FetchRequest); ok && m.rnd.IntN(2) == 0 {
			e.resp = m.brokers[link[1]].manager.serveFetch(req, func(s log.Slice) ([]byte, error) {
				e.rest = &s
				return nil, nil
			})
			return
		}
		e.resp = m.brokers[link[1]].manager.Serve(e.req)
	}
}

// sendPiece sends the next batch of a fetch response, reading it from the leader's file at that
// moment. If the batch can no longer be read, the connection breaks. A change of the file in the
// middle of a batch is not simulated, because the checksum would catch it.
func (m *model) sendPiece(link [2]int32, e *exchange) {
	piece := make([]byte, record.LogOverhead)
	if n, _ := e.rest.ReadAt(piece, int64(e.sent)); n == len(piece) {
		piece = make([]byte, record.LogOverhead+int(binary.BigEndian.Uint32(piece[8:])))
	}
	n, _ := e.rest.ReadAt(piece, int64(e.sent))
	e.sent += n
	part := &e.resp.(*kmsg.FetchResponse).Topics[0].Partitions[0]
	part.RecordBatches = append(part.RecordBatches, piece[:n]...)
	if n == 0 {
		m.cut++
		m.breakLink(link[0], link[1])
	} else if e.sent == e.rest.Len() {
		e.rest.Close()
		e.rest = nil
	}
}

func (m *model) take() {
	link, ok := m.busy(func(q []*exchange) bool { return len(q) > 0 && q[0].resp != nil })
	if !ok {
		return
	}
	e := m.links[link][0]
	if e.rest != nil {
		if m.rnd.IntN(m.slow) == 0 {
			m.sendPiece(link, e)
		}
		return
	}
	m.links[link] = m.links[link][1:]
	if err := m.brokers[link[0]].manager.TakeFetched(link[1], e.resp); err != nil {
		m.t.Fatal(err)
	}
}

// breakLink closes the connection from one broker to another. Requests in flight may still arrive
// later.
func (m *model) breakLink(from, to int32) {
	link := [2]int32{from, to}
	for _, e := range m.links[link] {
		if e.rest != nil {
			e.rest.Close()
		}
		if e.resp == nil && m.rnd.IntN(2) == 0 {
			m.ghosts = append(m.ghosts, ghost{to, e.req})
		}
	}
	delete(m.links, link)
	if b := m.brokers[from]; b.up {
		b.manager.FetchBroken(to)
	}
}

func (m *model) down(id int32) {
	b := m.brokers[id]
	if !b.up {
		return
	}
	for _, o := range m.ids() {
		m.breakLink(id, o)
		m.breakLink(o, id)
	}
	if m.power && m.rnd.IntN(2) == 0 {
		b.cut(m.rnd)
	} else {
		if m.rnd.IntN(2) == 0 {
			_ = b.dirs.Checkpoint()
		}
		b.kill()
	}
	delete(m.highest, id)
	delete(m.damaged, id)
}

// damage simulates a damaged log: the broker reports to the controller that it has lost its
// replica's data. It does nothing unless the broker knows of another complete replica.
func (m *model) damage(id int32) {
	b := m.brokers[id]
	p, err := b.manager.Partition("t", 0)
	if !b.up || err != nil || m.damaged[id] != nil || p.Log() == nil || !b.manager.hasOtherCompleteReplica(b.manager.sources(p)) {
		return
	}
	m.damaged[id] = p.Log()
	b.manager.leave(p, &repairState{})
}

// copyAnew replaces a broker's damaged log with an empty one, which the broker then refills from
// the leader. It does nothing if the broker is not yet allowed to discard the log.
func (m *model) copyAnew(id int32) {
	l := m.damaged[id]
	if l == nil {
		return
	}
	p := m.partition(id, "t")
	m.brokers[id].manager.copyAgain(p, l)
	if p.Log() != l {
		m.anew++
		delete(m.damaged, id)
		delete(m.highest, id)
	}
}

// assign simulates the controller's handling of AssignReplicasToDirs. It refuses to mark a replica
// as lost if that replica is the only member of the ISR.
func (m *model) assign(_ context.Context, req *kmsg.AssignReplicasToDirsRequest, done func(*kmsg.AssignReplicasToDirsResponse, error)) {
	id, dir, p := req.BrokerID, metadata.UUID(req.Directories[0].ID), m.truth.Topic("t").Partitions[0]
	isr := slices.DeleteFunc(slices.Clone(p.ISR), func(o int32) bool { return o == id })
	if m.isolated[id] || m.alterBy != nil && m.rnd.IntN(5) == 0 ||
		metadata.IsLostDir(dir) && len(isr) == 0 || m.truth.Broker(id).Epoch != req.BrokerEpoch {
		done(nil, errors.New("not now"))
		return
	}
	r := metadata.NewPartitionChangeRecord()
	r.TopicID, r.PartitionID = req.Directories[0].Topics[0].TopicID, 0
	for _, o := range p.Replicas {
		if o == id {
			r.Directories = append(r.Directories, dir)
		} else {
			r.Directories = append(r.Directories, p.Dir(o))
		}
	}
	if metadata.IsLostDir(dir) && !metadata.IsLostDir(p.Dir(id)) {
		r.ISR, r.Leader = isr, p.Leader
		if r.Leader == id {
			r.Leader = metadata.NoLeader
		}
	}
	m.change(r)
	m.revive()
	if m.rnd.IntN(8) == 0 {
		done(nil, errors.New("the answer is lost"))
		return
	}
	resp := req.ResponseKind().(*kmsg.AssignReplicasToDirsResponse)
	resp.Directories = []kmsg.AssignReplicasToDirsResponseDirectory{{ID: dir, Topics: []kmsg.AssignReplicasToDirsResponseDirectoryTopic{{
		TopicID: r.TopicID, Partitions: make([]kmsg.AssignReplicasToDirsResponseDirectoryTopicPartition, 1),
	}}}}
	done(resp, nil)
}

// comeBack starts the broker if it is down, or unfences it if it is fenced.
func (m *model) comeBack(id int32) {
	b := m.brokers[id]
	if !b.up {
		if !m.truth.Broker(id).Fenced {
			m.fence(id) // fence the dead process before the new one registers
		}
		b.start()
	} else if m.truth.Broker(id).Fenced {
		m.change(&metadata.BrokerRegistrationChangeRecord{BrokerID: id, BrokerEpoch: b.epoch, Fenced: -1})
	}
	m.revive()
}

// fenceOne fences a broker, even if it is still running.
func (m *model) fenceOne(id int32) {
	if !m.truth.Broker(id).Fenced {
		m.fence(id)
	}
}

func (m *model) moveLeader() {
	p := m.truth.Topic("t").Partitions[0]
	id := p.ISR[m.rnd.IntN(len(p.ISR))]
	if p.Leader != metadata.NoLeader && !m.truth.Broker(id).Fenced {
		m.change(elect("t", id))
	}
}

// check verifies the invariants that must hold after every step.
func (m *model) check() {
	m.t.Helper()
	for _, id := range m.ids() {
		b := m.brokers[id]
		l := b.dirs.Get("t", 0)
		if !b.up || l == nil {
			continue
		}
		hw := l.HighWatermark()
		if hw < m.highest[id] {
			m.t.Fatalf("the high watermark of broker %d went from %d back to %d", id, m.highest[id], hw)
		}
		m.highest[id] = hw
		values := b.values("t")
		if int64(len(values)) != l.EndOffset() {
			m.t.Fatalf("broker %d has %d records up to offset %d", id, len(values), l.EndOffset())
		}
		for o, v := range values {
			switch {
			case o < len(m.committed) && int64(o) < hw && v != m.committed[o]:
				m.t.Fatalf("offset %d of broker %d is %s, below its high watermark %d; %s was committed", o, id, v, hw, m.committed[o])
			case o >= len(m.committed) && int64(o) < hw:
				m.committed = append(m.committed, v)
			}
		}
	}
	for o, v := range m.acked {
		if int64(len(m.committed)) <= o || m.committed[o] != v {
			m.t.Fatalf("%s was acknowledged at offset %d and is not what is committed", v, o)
		}
	}
	for _, id := range m.truth.Topic("t").Partitions[0].ISR {
		b := m.brokers[id]
		if !b.up {
			continue
		}
		values := b.values("t")
		if len(values) < len(m.committed) || !slices.Equal(values[:len(m.committed)], m.committed) {
			m.t.Fatalf("broker %d is in the ISR and has %v; committed is %v", id, values, m.committed)
		}
	}
}

// heal ends all faults, and checks that all replicas converge on the same log.
func (m *model) heal() {
	m.t.Helper()
	m.cutOff, m.isolated, m.ghosts = make(map[[2]int32]bool), make(map[int32]bool), nil
	m.alterBy = nil
	for _, id := range m.ids() {
		for _, o := range m.ids() {
			m.breakLink(id, o)
		}
	}
	for _, id := range m.ids() {
		m.comeBack(id)
		m.comeBack(id)
	}
	m.partitionMax = 1 << 20
	m.settle()
	// Skip the backoff, so that failed AssignReplicasToDirs requests are retried.
	m.clock = m.clock.Add(maxPlacePause)
	for range 5 {
		for _, id := range m.ids() {
			m.copyAnew(id)
		}
		m.settle()
	}
	if len(m.damaged) > 0 {
		p := m.truth.Topic("t").Partitions[0]
		m.t.Fatalf("replicas are not made anew: %v; leader %d, ISR %v, directories %v", m.damaged, p.Leader, p.ISR, p.Dirs)
	}
	m.settle()
	m.clock = m.clock.Add(maxPlacePause) // A recreated replica may not have reported its directory yet.
	m.settle()
	m.check()
	p := m.truth.Topic("t").Partitions[0]
	if len(p.ISR) != 3 || p.Leader == metadata.NoLeader {
		m.t.Fatalf("in the end ISR %v, leader %d", p.ISR, p.Leader)
	}
	want := m.brokers[p.Leader].values("t")
	m.same("t", want, 1, 2, 3)
	if len(m.committed) != len(want) {
		m.t.Fatalf("%d of %d records are committed in the end", len(m.committed), len(want))
	}
}

// This test runs random sequences of crashes, power failures, network partitions, fencing and
// leader elections. Requests get lost, arrive late, or arrive after their sender has died. After
// each step it checks that:
//   - no record below a high watermark has changed
//   - no high watermark has decreased
//   - each member of the ISR has all committed records
//
// In the end all logs must be identical.
func TestRandomHistoriesLoseNoCommittedRecord(t *testing.T) {
	var acked, total, anew, cut int
	seeds := slices.Collect(kit.Seeds(kit.Size(8, 150)))
	if !slices.Contains(seeds, 33) {
		seeds = append(seeds, 33) // one of the few seeds that interrupt a fetch response
	}
	// With this seed, a replica's AssignReplicasToDirs request succeeds only at the very end of the
	// run, after a retry backoff.
	seeds = append(seeds, 516528189235)
	for _, seed := range seeds {
		for _, power := range []bool{false, true} {
			ok := t.Run(fmt.Sprintf("seed=%d,power=%v", seed, power), func(t *testing.T) {
				m := newModel(t, seed, power)
				for range 400 {
					m.step()
					m.check()
				}
				m.heal()
				acked += len(m.acked)
				total += m.next
				anew += m.anew
				cut += m.cut
				if m.cut > 0 {
					t.Logf("%d responses were cut off", m.cut)
				}
			})
			if !ok {
				return
			}
		}
	}
	if anew == 0 || cut == 0 {
		t.Errorf("%d replicas were copied anew, and %d responses cut off: the histories test little", anew, cut)
	}
	if acked < total/20 {
		t.Errorf("only %d of %d records were acknowledged: the histories test little", acked, total)
	}
	t.Logf("%d of %d records were acknowledged, %d replicas copied anew, %d responses cut off", acked, total, anew, cut)
}
