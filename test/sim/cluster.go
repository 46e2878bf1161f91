package sim

import (
	"io"
	"math"
	"strconv"
	"time"

	"gregor/internal/config"
	"gregor/internal/storage/log"
	"gregor/internal/storage/replica"
)

// Options configures a simulation. RandomOptions derives options from a seed.
type Options struct {
	Nodes     int
	Loss      float64       // the fraction of messages that are lost
	Slow      float64       // the fraction of messages that are slow
	SlowBy    time.Duration // the maximum delay of a slow message
	Duplicate float64       // the fraction of messages between voters that arrive twice
	SlowSteps float64       // the fraction of a process's steps that take up to 20 ms
	// SlowAwait is the fraction of produce requests that stall between the append and the wait for
	// its commit.
	SlowAwait float64
	Skew      bool    // clocks differ, and run at different speeds
	Late      float64 // the fraction of messages that arrive after their timeout
	Power     power
	MinISR    int           // min.insync.replicas
	Replicas  int           // the replication factor
	Faults    time.Duration // how long faults are injected
	Every     time.Duration // the average time between faults
	Kinds     []fault
	Trace     io.Writer

	// Distance is the least time of a message between a follower and its leader. The longer it is,
	// the more records are on their way when a fault happens.
	Distance time.Duration
	// Pause is the longest mean pause of a producer. Zero means 400 ms.
	Pause time.Duration
	// MetadataFuse restricts crashes in the middle of a write to the metadata log. Without it, most
	// of these crashes hit writes to partitions.
	MetadataFuse bool
}

// power says what is lost when a process ends.
type power int

const (
	powerStays   power = iota // no machine loses power, so all writes survive
	powerFlushed              // machines lose power; topics are flushed before acknowledging
	// powerLost lets a machine lose power or its disk, but only when all replicas are in sync. So
	// only one machine at a time loses data.
	powerLost
)

// cluster is all that is simulated.
type cluster struct {
	w       *World
	o       Options
	net     *network
	nodes   []*node
	check   *checker
	clients []*producer
	readers []*consumer

	interruptions Interruptions
}

func newCluster(seed uint64, o Options) *cluster {
	w := newWorld(seed, o.Trace)
	c := &cluster{w: w, o: o}
	c.net = &network{
		w: w, nodes: map[int32]*node{}, cut: map[[2]int32]bool{}, loss: o.Loss,
		delay: 2 * time.Millisecond, slow: o.Slow, slowBy: o.SlowBy, late: o.Late,
		distance: o.Distance, heldUntil: map[[2]int32]time.Duration{},
	}
	c.check = newChecker(c)
	for i := range o.Nodes {
		n := &node{c: c, id: int32(i + 1), rate: 1}
		if o.Skew {
			n.ahead = w.between(-time.Minute, time.Minute)
			n.rate = 0.98 + 0.04*w.rnd.Float64()
		}
		n.newDisk()
		c.nodes = append(c.nodes, n)
		c.net.nodes[n.id] = n
	}
	return c
}

// properties is the configuration of a node.
func (c *cluster) properties(id int32) map[string]string {
	return map[string]string{
		"node.id":                                         strconv.Itoa(int(id)),
		"broker.session.timeout.ms":                       strconv.FormatInt(sessionTimeout.Milliseconds(), 10),
		"broker.heartbeat.interval.ms":                    strconv.FormatInt(heartbeatEvery.Milliseconds(), 10),
		"min.insync.replicas":                             strconv.Itoa(c.o.MinISR),
		"replica.lag.time.max.ms":                         "2000",
		"metadata.log.max.record.bytes.between.snapshots": "2000",
		"unclean.leader.election.enable":                  "false",
	}
}

func (c *cluster) topicConfig(broker *config.Values, overrides map[string]string) (replica.TopicConfig, error) {
	v, err := config.Topic(broker, overrides)
	if err != nil {
		return replica.TopicConfig{}, err
	}
	l := log.DefaultConfig()
	l.SegmentBytes, l.SegmentIndexBytes, l.IndexIntervalBytes = 4<<10, 1<<10, 256
	l.RetentionMs = -1
	l.FileDeleteDelayMs = 1000
	l.FlushMessages = math.MaxInt64
	l.TimestampAfterMaxMs = math.MaxInt64
	if c.o.Power == powerFlushed {
		l.FlushMessages = 1
	}
	return replica.TopicConfig{Log: l, MinInSyncReplicas: v.Int("min.insync.replicas")}, nil
}
