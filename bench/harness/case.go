package harness

import (
	"context"
	"errors"
	"time"

	"gregor/bench/load"
)

// Workload describes a load in terms that fit any messaging system. A case leaves irrelevant fields
// zero.
type Workload struct {
	Topics      int    // the number of topics; 0 means one
	Partitions  int    // partitions per topic
	Replicas    int    // the replication factor; 0 means one
	Conns       int    // the number of producer connections
	InFlight    int    // requests in flight per connection
	Records     int    // records per batch
	RecordBytes int    //
	Codec       string // the compression codec; "" means none
	Acks        int    // -1: all
	// PerSecond is the fixed request rate of all connections together. If it is 0, requests are
	// sent as fast as the replies allow.
	PerSecond    int
	Spin         bool          // the client waits without sleeping, so that its waking up is not measured: see load.Produce
	Flush        bool          // the server must sync records before acknowledging them
	Keep         int64         // the bytes retained per partition; 0 means 200 MB
	SegmentBytes int64         // 0: 64 MiB
	Compact      bool          // the records have keys, and the topic is compacted
	Readers      int           // readers per partition
	MaxWait      time.Duration // the maximum wait of a fetch
}

// Case is one thing that is measured.
type Case struct {
	Name     string // the short name that -cases selects
	Title    string // a line of the report
	Workload Workload
	Config   Config // how servers are started for it
	// Measure runs the case once on a running server. The topic Target.Topic exists and is empty.
	Measure func(ctx context.Context, t *Target) (Figures, error)
	// Fresh starts a new server for each run, and discards no run. It is for cases that a server's
	// earlier work would distort.
	Fresh   bool
	Paired  bool     // many short rounds, of which only Main is kept: see paired.go
	NoTopic bool     // Measure makes the topics that it needs
	Any     bool     // Measure needs no protocol, so it is used even for a Driver
	Main    string   // the figure that the case is about
	Show    []string // further figures for the table
	Only    []string // the servers to measure; empty means all
	Touch   int      // MB of memory that are touched before a run; 0: as the options say

	// Series takes the place of Measure. It is called once for each server, makes its data, and
	// calls Target.Rounds.
	Series func(ctx context.Context, t *Target) error
	// Production marks a case that needs a complete broker, so the limit server skips it. The time
	// of Java's JIT compilers is excluded, because a broker in production has finished compiling.
	Production bool
	Except     map[string]string // servers that cannot run the case, with the reason for the report
}

// ErrNotThisOne reports that a server does not support a case or a feature.
var ErrNotThisOne = errors.New("not on this server")

// Driver is a server that does not speak Kafka's protocol, and so generates the workload itself. It
// must bracket the measured work with t.Measured.
type Driver interface {
	Drive(ctx context.Context, t *Target) (Figures, error)
}

// Chooser is a server that can report which cases it supports without being started.
type Chooser interface {
	Has(c *Case) bool
}

// Target is what a case measures: a running server, a topic of its own, and the time that it may
// take.
type Target struct {
	Case   *Case
	Server string // the server's name
	Instance
	Topic   string // t.Topic-0, -1, ... if the workload has several
	Round   int    // the round number; 0 is a warm-up
	Warmup  time.Duration
	Time    time.Duration
	Options *Options

	settles  bool      // the server is a Settler
	profiler *profiler // nil: no profiles are saved
	runs     []Figures // the results, without warm-up runs
	notes    []string
}

// Client returns the address and the dialer for the clients of a single broker.
func (t *Target) Client() (addr string, dial load.Dialer) {
	if g, ok := t.Instance.(*guarded); ok {
		return g.clients, g.dial
	}
	return t.Addrs()[0], load.DialTCP
}

// Measured starts measuring server CPU, client CPU and resident memory. The returned function stops
// and returns the usage.
func (t *Target) Measured() (stop func() Usage) {
	save := t.profiler.start()
	m := newMeter(t.Pids(), t.Case.Production && t.settles)
	return func() Usage {
		defer save()
		return m.stop()
	}
}

// Size returns full, or small if the run only checks that the case works.
func (t *Target) Size(full, small int) int {
	if t.Options.Small {
		return small
	}
	return full
}

// Note adds a sentence about this server to the report.
func (t *Target) Note(text string) { t.notes = append(t.notes, t.Server+": "+text) }
