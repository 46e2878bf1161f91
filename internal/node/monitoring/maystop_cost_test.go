package monitoring

import (
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/node/controlplane"
	"gregor/internal/node/monitoring/collect"
	"gregor/test/kit"
)

type ids = []int32

// firstOfThree returns broker 1, and metadata with one partition that needs two replicas in sync.
func firstOfThree(t *testing.T, replicas, isr ids) (*Listener, *metadata.Image) {
	v, _, err := config.ParseBroker(map[string]string{"min.insync.replicas": "2"})
	kit.Must(t, err)
	h := New(Options{Live: config.NewLive(v)})
	h.parts = Parts{NodeID: 1, Broker: new(collect.Broker)}
	delta := metadata.NewDelta(metadata.NewImage("cluster"))
	for id := range int32(3) {
		kit.Must(t, delta.Apply(&metadata.RegisterBrokerRecord{BrokerID: id + 1}))
	}
	topic := metadata.UUID{1}
	kit.Must(t, delta.Apply(&metadata.TopicRecord{Name: "orders", TopicID: topic}))
	kit.Must(t, delta.Apply(&metadata.PartitionRecord{TopicID: topic, Replicas: replicas, ISR: isr, Leader: isr[0]}))
	return h, delta.Image(100, 1)
}

func TestBrokerIsNeededOnlyIfAPartitionCountsOnIt(t *testing.T) {
	all := ids{1, 2, 3}
	for name, c := range map[string]struct {
		replicas, isr ids
		peers         peerAnswers
		needed        bool
	}{
		"healthy":                        {all, all, peerAnswers{staying: ids{2, 3}}, false},
		"another is behind":              {all, ids{1, 2}, peerAnswers{staying: ids{2, 3}}, true},
		"another is silent":              {all, all, peerAnswers{staying: ids{2}, silent: ids{3}}, true},
		"behind, and another is silent":  {all, ids{2, 3}, peerAnswers{staying: ids{2}, silent: ids{3}}, false},
		"behind, and another leaves":     {all, ids{2, 3}, peerAnswers{staying: ids{2}, leaving: ids{3}}, true},
		"no replica, and another leaves": {ids{2, 3}, ids{2, 3}, peerAnswers{staying: ids{2}, leaving: ids{3}}, false},
		"the only replica":               {ids{1}, ids{1}, peerAnswers{}, false},
	} {
		h, image := firstOfThree(t, c.replicas, c.isr)
		if cost := h.partitionCost(image, c.peers); (cost != "") != c.needed {
			t.Errorf("%s: the cost is %q", name, cost)
		}
	}
}

func TestOneProbeTellsWhetherTheQuorumNeedsANode(t *testing.T) {
	for name, c := range map[string]struct {
		behind             ids
		peers              peerAnswers
		needed, cannotTell bool
	}{
		"healthy":                 {nil, peerAnswers{staying: ids{2, 3}}, false, false},
		"this node is behind":     {ids{1}, peerAnswers{staying: ids{2, 3}}, false, false},
		"another leaves":          {nil, peerAnswers{staying: ids{2}, leaving: ids{3}}, true, false},
		"another is down":         {ids{3}, peerAnswers{staying: ids{2}, silent: ids{3}}, true, false},
		"only a broker is silent": {nil, peerAnswers{staying: ids{2}, silent: ids{3}}, false, true},
	} {
		h, image := firstOfThree(t, ids{1}, ids{1})
		probes := 0
		h.parts.Probes.Voters = func() (controlplane.Voters, error) {
			probes++
			return controlplane.Voters{All: ids{1, 2, 3}, Behind: c.behind}, nil
		}
		if cost, err := h.quorumCost(image, c.peers); (cost != "") != c.needed || (err != nil) != c.cannotTell || probes != 1 {
			t.Errorf("%s: got the cost %q and the error %v after %d probes", name, cost, err, probes)
		}
	}
}

func TestLaggingMetadataGetsASecondToCatchUp(t *testing.T) {
	for lag, isStale := range map[time.Duration]bool{0: false, time.Second / 2: false, 2 * time.Second: true} {
		synctest.Test(t, func(t *testing.T) {
			_, fresh := firstOfThree(t, ids{1}, ids{1})
			began := time.Now()
			committed := func() *metadata.Image {
				if time.Since(began) < lag {
					return metadata.NewImage("cluster")
				}
				return fresh
			}
			err := awaitMetadata(t.Context(), committed, fresh.Offset())
			if (err != nil) != isStale || time.Since(began) != min(lag, time.Second) {
				t.Errorf("a lag of %v gives %v after %v", lag, err, time.Since(began))
			}
		})
	}
}
