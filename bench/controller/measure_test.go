package controller

import (
	"flag"
	"os"
	"testing"
	"time"

	"gregor/test/kit"
)

const (
	goalTime      = 5 * time.Second
	goalPeakBytes = 2e9
)

var (
	brokers    = flag.Int("brokers", 1000, "simulated brokers")
	racks      = flag.Int("racks", 3, "racks; at least 3")
	topics     = flag.Int("topics", 10_000, "topics")
	partitions = flag.Int("partitions", 100, "partitions of each topic")
)

// shape is the size of a cluster.
type shape struct {
	brokers, racks, topics, partitions int
	snapshotBytes                      int // the bytes of metadata log between two snapshots
	// timed enforces the time and memory goals, and keeps the normal broker session timeout.
	timed bool
}

func TestMain(m *testing.M) { kit.Main(m) }

func TestMeasure(t *testing.T) {
	s := shape{brokers: 6, racks: 3, topics: 4, partitions: 6, snapshotBytes: 50 << 10}
	if os.Getenv("GREGOR_COMPARE") != "" {
		s = shape{brokers: *brokers, racks: *racks, topics: *topics, partitions: *partitions, snapshotBytes: 20 << 20, timed: true}
	}
	t.Logf("%d brokers in %d racks, %d topics of %d partitions; CPU and peak are the highest of one controller",
		s.brokers, s.racks, s.topics, s.partitions)
	c := startCluster(t, s)
	c.registerAll()
	c.createAll()
	c.writeSnapshot()
	c.roundOfHeartbeats()
	c.applyOneChange()

	// The brokers fetch the metadata log only during the following steps. Sending a million records
	// to a thousand brokers in the other steps would only measure the loopback device.
	stopFetching := c.startFetching()
	c.idle()
	c.createOne()
	c.killBroker(c.all[0])
	c.returnBroker(c.all[0])
	c.electPreferred()
	c.shutDownBroker(c.all[0])
	stopFetching()

	c.failOver()
	c.coldStart()
	c.loseRack(c.all[0].rack)
}

// measure runs a step, logs its duration, CPU time and peak memory, and returns the duration.
func (c *cluster) measure(name string, step func()) time.Duration {
	before := map[int]time.Duration{}
	for _, node := range c.running() {
		before[node.Pid()] = kit.CPU(node.Pid())
		kit.ResetPeak(node.Pid())
	}
	c.longestHeartbeat.take()
	began := time.Now()
	step()
	took := time.Since(began)
	var cpu time.Duration
	var peak int64
	for _, node := range c.running() {
		cpu = max(cpu, kit.CPU(node.Pid())-before[node.Pid()])
		peak = max(peak, kit.PeakBytes(node.Pid()))
	}
	c.t.Logf("%-42s %7.3f s, CPU %5.2f s, peak %4d MB, longest heartbeat %4d ms",
		name, took.Seconds(), cpu.Seconds(), peak/1e6, c.longestHeartbeat.take().Milliseconds())
	if c.timed && peak > goalPeakBytes {
		c.t.Errorf("the goal is %.0f MB", goalPeakBytes/1e6)
	}
	return took
}

func (c *cluster) checkGoal(took time.Duration) {
	if c.timed && took > goalTime {
		c.t.Errorf("the goal is %v", goalTime)
	}
}
