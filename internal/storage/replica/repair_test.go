package replica

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/vfs"
	"gregor/internal/metadata"
	"gregor/internal/storage/log"
	"gregor/internal/storage/replica/fetcher"
)

// clientOf reads from a test broker the way a consumer would.
type clientOf struct {
	b *testBroker
}

func (c clientOf) SendFetch(req *kmsg.FetchRequest, done func(*kmsg.FetchResponse, func(), error)) {
	if !c.b.up {
		done(nil, nil, errors.New("nobody listens"))
		return
	}
	in := req.Topics[0].Partitions[0]
	resp := req.ResponseKind().(*kmsg.FetchResponse)
	t, out := kmsg.NewFetchResponseTopic(), kmsg.NewFetchResponseTopicPartition()
	p, err := c.b.manager.PartitionByID(req.Topics[0].TopicID, in.Partition)
	var res ReadResult
	if err == nil {
		res, err = p.Read(ReadOptions{Offset: in.FetchOffset, MaxBytes: int(in.PartitionMaxBytes), AtLeastOne: true, LeaderEpoch: NoEpoch,
			LastFetchedEpoch: NoEpoch, Client: &ClientRead{}})
	}
	out.ErrorCode, out.HighWatermark = servedCode(err), res.HighWatermark
	if res.Slice.Len() > 0 {
		out.RecordBatches, err = res.Slice.Bytes()
	}
	res.Slice.Close()
	t.Partitions = append(t.Partitions, out)
	resp.Topics = append(resp.Topics, t)
	done(resp, func() {}, err)
}

func (clientOf) Send(kmsg.Request, func(kmsg.Response, error)) {}
func (clientOf) Close()                                        {}

// canRepair gives a broker what it needs to repair a replica: connections to the other brokers, and
// a fake controller to which it can report the replica as lost.
func (w *world) canRepair(broker int32) {
	m := w.brokers[broker].manager
	m.o.Connect = func(_ context.Context, id int32) (fetcher.Conn, error) { return clientOf{w.brokers[id]}, nil }
	m.o.AssignDirs = func(_ context.Context, req *kmsg.AssignReplicasToDirsRequest, done func(*kmsg.AssignReplicasToDirsResponse, error)) {
		for _, d := range req.Directories {
			for _, t := range d.Topics {
				topic := w.truth.TopicByID(t.TopicID)
				r := metadata.NewPartitionChangeRecord()
				r.TopicID, r.PartitionID = t.TopicID, 0
				p := topic.Partitions[0]
				for _, id := range p.Replicas {
					dir := p.Dir(id)
					if id == broker {
						dir = d.ID
					}
					r.Directories = append(r.Directories, dir)
				}
				if metadata.IsLostDir(d.ID) && !metadata.IsLostDir(p.Dir(broker)) && !w.oldController {
					r.Leader = p.Leader // setting the same leader again bumps the leader epoch
				}
				if metadata.IsLostDir(d.ID) && p.InISR(broker) {
					r.ISR = slices.DeleteFunc(slices.Clone(p.ISR), func(id int32) bool { return id == broker })
					switch {
					case len(r.ISR) == 0: // the last ISR member is never removed
						r.ISR, r.Leader = nil, metadata.NoLeader
					case p.Leader == broker:
						r.Leader = r.ISR[0]
					}
				}
				if p.Leader == metadata.NoLeader && metadata.IsLostDir(p.Dir(broker)) && !metadata.IsLostDir(d.ID) && p.InISR(broker) {
					r.Leader = broker
				}
				w.change(r)
			}
		}
		done(nil, errors.New("the answer is lost; the metadata tells"))
	}
}

// A broker finds a damaged log at startup. The replica must go offline, be repaired or fetched
// again in full, and rejoin the ISR. If no other replica is complete, its files must stay
// unchanged.
func TestDamagedReplicaIsRepairedOrCopiedAgain(t *testing.T) {
	const file = "/d/t-0/00000000000000000000.log"
	flip := func(at int) func(b []byte) []byte { return func(b []byte) []byte { b[at] ^= 4; return b } }
	for _, c := range []struct {
		name   string
		broker int32
		harm   func(b []byte) []byte
		anew   bool // A repair in place fails, so the whole replica is copied.
		alone  bool
	}{
		{"a follower", 2, flip(150), false, false},
		{"the leader", 1, flip(150), false, false},
		{"two ranges", 2, func(b []byte) []byte { b[100] ^= 1; b[400] ^= 1; return b }, false, false},
		{"a length", 2, flip(11), false, false},
		{"stretched", 2, func(b []byte) []byte { b[100] ^= 1; return slices.Insert(b, 150, 0, 0, 0) }, true, false},
		{"nobody else is whole", 1, flip(150), false, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t, 1, 2, 3)
			w.publish(&metadata.FeatureLevelRecord{Name: metadata.MetadataVersionFeature, FeatureLevel: metadata.MaxMetadataVersion})
			w.topic("t", 1, 2, 3)
			var want []string
			for i := range 20 {
				w.produce(1, "t", -1, nil, fmt.Sprint("value ", i))
				want = append(want, fmt.Sprintf("value %d@0", i))
			}
			w.settle()
			w.same("t", want, 1, 2, 3)
			b := w.brokers[c.broker]
			b.kill()
			f, err := b.fs.Open(file)
			if err != nil {
				t.Fatal(err)
			}
			size, _ := f.Size()
			content := make([]byte, size)
			_, _ = f.ReadAt(content, 0)
			f.Close()
			if err := vfs.WriteFile(b.fs, file, c.harm(slices.Clone(content)), vfs.Synced); err != nil {
				t.Fatal(err)
			}
			if c.alone {
				w.publish(elect("t", 1, 1))
			}
			b.start()
			w.canRepair(c.broker)
			p := w.partition(c.broker, "t")
			if _, err := p.Read(ReadOptions{LeaderEpoch: NoEpoch, LastFetchedEpoch: NoEpoch,
				MaxBytes: 1000, Client: &ClientRead{}}); err == nil || p.Log() != nil {
				t.Fatalf("the damaged replica serves: %v", err)
			}
			lost := false
			for range 12 {
				b.manager.repairStep(t.Context())
				w.settle()
				lost = lost || metadata.IsLostDir(w.truth.Topic("t").Partitions[0].Dir(c.broker))
			}
			if c.alone {
				if p.Log() != nil || !errors.Is(b.dirs.Broken("t", 0), log.ErrDamaged) || lost {
					t.Error("the only replica is not as it was")
				}
				return
			}
			if !lost || metadata.IsLostDir(w.truth.Topic("t").Partitions[0].Dir(c.broker)) {
				t.Error("the controller was not told that the replica was lost, and that it is back")
			}
			if c.broker == 1 {
				if leader := w.truth.Topic("t").Partitions[0].Leader; leader == 1 {
					t.Error("the damaged leader leads")
				}
			}
			for id := range w.brokers {
				got := w.brokers[id].values("t")
				for i := range got {
					got[i], _, _ = strings.Cut(got[i], "@")
				}
				if len(got) != len(want) || got[19] != "value 19" {
					t.Errorf("broker %d has %q", id, got)
				}
			}
			w.isr("t", 1, 2, 3)
			if aside := b.setAside(); (len(aside) == 1) != c.anew {
				t.Errorf("set aside: %+v, want the damaged log if it was not repaired in place", aside)
			}
			if len(b.manager.repairs.broken.sorted()) > 0 && b.manager.repairStep(t.Context()) &&
				len(b.manager.repairs.broken.sorted()) > 0 {
				t.Error("the replica is still held for broken")
			}
		})
	}
}

// A broker gives up its corrupt replica in order to fetch it again, but the only intact replica
// fails before the fetching begins. The broker must keep the corrupt log, and serve from it again.
func TestDamagedReplicaServesAgainWhenAllOthersFail(t *testing.T) {
	for _, c := range []struct {
		name string
		fail func(w *world)
	}{
		{"the other broker fails", func(w *world) {
			w.brokers[2].kill()
			// Broker 1 reports its damaged log as lost before it learns that broker 2 is fenced.
			w.fence(2)
		}},
		{"the other log directory fails", func(w *world) {
			lost := metadata.NewPartitionChangeRecord()
			lost.TopicID, lost.PartitionID, lost.Leader, lost.ISR = id("t"), 0, metadata.NoLeader, []int32{2}
			lost.Directories = []metadata.UUID{metadata.DirLost, metadata.DirLost}
			w.change(lost)
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t, 1, 2)
			w.publish(&metadata.FeatureLevelRecord{Name: metadata.MetadataVersionFeature, FeatureLevel: metadata.MaxMetadataVersion})
			w.topic("t", 1, 2)
			w.produce(1, "t", -1, nil, "a")
			w.settle()
			w.canRepair(1)
			m, p := w.brokers[1].manager, w.partition(1, "t")
			l := p.Log()
			c.fail(w)
			r, _ := m.repairOf(p)
			m.leave(p, r)
			for range 3 {
				w.deliver(1)
				m.copyAgain(p, l)
				w.clock = w.clock.Add(time.Minute) // the answer was lost
				m.Tick()
			}
			if p.Log() != l || l.EndOffset() != 1 {
				t.Fatal("the log was deleted")
			}
			if mp := w.truth.Topic("t").Partitions[0]; mp.InISR(1) && (mp.Leader != 1 || p.role.Load().leader == nil) {
				t.Errorf("the partition is offline: %+v", mp)
			}
		})
	}
}
