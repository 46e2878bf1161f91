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
	Spin         bool          // busy-poll for replies, to exclude the client's wakeup latency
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
	Title    string // the one-line title in the report
	Workload Workload
	Config   Config // the configuration of the servers for this case
	// Measure runs the case once on a running server. The topic Target.Topic exists and is empty.
	Measure func(ctx context.Context, t *Target) (Figures, error)
	// Fresh starts a new server for each run, and does not discard any run as a warm-up. Use it if
	// a server's earlier work would distort the result.
	Fresh bool
	// Paired compares two servers in many short, alternating runs, so that changes in the machine's
	// speed affect both alike. Only the metric named by Main is kept. See paired.go.
	Paired  bool
	NoTopic bool     // Measure makes the topics that it needs
	Any     bool     // Measure also works on servers that do not speak Kafka's protocol
	Main    string   // the name of the case's primary metric
	Show    []string // further figures for the table
	Only    []string // the servers to measure; empty means all
	Touch   int      // the MB of memory to pre-fault before a run; 0 means Options.Touch

	// Series is an alternative to Measure. It is called once for each server. It must create its
	// own test data, and then call Target.Rounds to take the measurements.
	Series func(ctx context.Context, t *Target) error
	// Production marks a case that needs a complete broker, so it does not run on the minimal
	// server of package limit. The CPU time of Java's JIT compilers is excluded, because a broker
	// in production has finished compiling.
	Production bool
	Except     map[string]string // servers that cannot run the case, with the reason for the report
}

// ErrNotThisOne reports that a server does not support a case or a feature.
var ErrNotThisOne = errors.New("not on this server")

// Driver is implemented for servers that do not speak Kafka's protocol, and so need their own load
// generator. Drive must call t.Measured before the measured work, and the returned function after
// it.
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
	Topic   string // the topic's name; several topics get the suffixes -0, -1, ...
	Round   int    // the round number; 0 is a warm-up
	Warmup  time.Duration
	Time    time.Duration
	Options *Options

	settles  bool      // the server has a JIT compiler, and needs a long warm-up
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

// Size chooses the size of a workload. It returns the first argument for a real measurement, and
// the second for a smoke test.
func (t *Target) Size(full, small int) int {
	if t.Options.Small {
		return small
	}
	return full
}

// Note adds a sentence about this server to the report.
func (t *Target) Note(text string) { t.notes = append(t.notes, t.Server+": "+text) }
