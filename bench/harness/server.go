package harness

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os/exec"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Config says how a server is started.
type Config struct {
	Dir   string   // an empty directory for the server's data
	Port  int      // the first of at least twenty consecutive free ports
	Nodes int      // the number of nodes; 0 means one
	Extra []string // key=value lines for every server that reads Kafka's server.properties
	Flush bool     // sync every write, for a server that cannot set that per topic
	Java  []string // options for Apache Kafka, after those of its scripts
	Login bool     // enable SCRAM, ACLs and quotas, but keep the server's name in reports
	// Hosts has a host for each node of a cluster. Without hosts, all nodes run on localhost.
	Hosts []Host

	// usualTimes keeps the default timeouts and intervals. It is for benchmarks that neither pause
	// the server nor need it to delete files promptly.
	usualTimes bool
	debugAddr  string // where gregor's first node serves profiles; empty: nowhere
}

// Host is the place where one node of a cluster runs.
type Host struct {
	Name  string                // the name or IP address that the node listens on
	Start func(*exec.Cmd) error // starts the node's process
	Extra []string              // key=value lines for this node alone
}

// host returns the host of node i, counted from 0.
func (c Config) host(i int) Host {
	if c.Hosts == nil {
		return Host{Name: "localhost", Start: (*exec.Cmd).Start}
	}
	return c.Hosts[i]
}

// ports returns the number of ports to reserve: two per node and one for profiles, and at least 20.
func (c Config) ports() int { return max(20, 2*c.Nodes+1) }

// Topic is a topic to be made.
type Topic struct {
	Name         string
	Partitions   int
	Replicas     int
	Flush        bool
	Keep         int64 // the bytes retained per partition; 0 means 200 MB
	SegmentBytes int64 // 0: 64 MiB
	Compact      bool
	Compression  string // the topic's codec; empty keeps the producer's
}

func (t Topic) segment() int64 { return cmp.Or(t.SegmentBytes, segmentBytes) }

func (t Topic) retain() int64 { return cmp.Or(t.Keep, retainBytes) }

// Server is a kind of server.
type Server interface {
	Name() string
	// Start starts an instance, and returns when it serves. The instance runs until Close is called
	// or ctx ends.
	Start(ctx context.Context, c Config) (Instance, error)
}

// Settler is a server with a JIT compiler, which needs a long warm-up to reach full speed.
type Settler interface{ Settles() }

func settles(s Server) bool {
	_, is := unguarded(s).(Settler)
	return is
}

// unguarded unwraps a server of type TLS or Login, and returns the underlying server. It returns
// any other server unchanged.
func unguarded(s Server) Server {
	switch guarded := s.(type) {
	case TLS:
		return guarded.Server
	case Login:
		return guarded.Server
	}
	return s
}

// Instance is a server that runs.
type Instance interface {
	Addrs() []string // host:port of its brokers
	Pids() []int     // the ids of all its processes
	// Create makes a topic, and returns when it can be written to.
	Create(ctx context.Context, t Topic) error
	// Drop deletes a topic, and returns when its files are gone.
	Drop(ctx context.Context, t Topic) error
	Log() string // returns the output of the processes
	Close() error
}

// Restarter is a running server that can be stopped, and then restarted with its existing data.
type Restarter interface {
	Kill()                             // at once, as kill -9 does
	Stop()                             // as a service manager does
	Restart(ctx context.Context) error // returns when it answers
}

// Toolbox is an instance that comes with command-line tools.
type Toolbox interface {
	// Tool returns a command that runs the named tool, such as "topics" or "producer-perf-test".
	Tool(ctx context.Context, name string, args ...string) (*exec.Cmd, error)
	// Script is like Tool, but uses the tool's shell script. It returns ErrNotThisOne if there is
	// no script.
	Script(ctx context.Context, name string, args ...string) (*exec.Cmd, error)
}

// segmentBytes and retainBytes keep a run's use of the page cache small. The pages of deleted
// segments are reused, which avoids slow page faults in the virtual machine's host.
const (
	segmentBytes = 64 << 20
	retainBytes  = 200_000_000
)

// topicConfig returns Kafka's topic settings for t.
func topicConfig(t Topic) map[string]*string {
	c := map[string]*string{}
	set := func(k, v string) { c[k] = &v }
	set("retention.bytes", fmt.Sprint(t.retain()))
	set("segment.bytes", fmt.Sprint(t.segment()))
	set("file.delete.delay.ms", "0")
	if t.Compact {
		set("cleanup.policy", "compact")
	}
	if t.Compression != "" {
		set("compression.type", t.Compression)
	}
	if t.Flush {
		set("flush.messages", "1")
	}
	return c
}

// admin makes and deletes topics over Kafka's protocol.
type admin struct {
	client *kgo.Client
	adm    *kadm.Client
}

func newAdmin(addrs []string) (*admin, error) {
	c, err := kgo.NewClient(kgo.SeedBrokers(addrs...), kgo.MetadataMinAge(20*time.Millisecond))
	if err != nil {
		return nil, err
	}
	return &admin{client: c, adm: kadm.NewClient(c)}, nil
}

func (a *admin) create(ctx context.Context, t Topic) error {
	if _, err := a.adm.CreateTopic(ctx, int32(t.Partitions), int16(max(t.Replicas, 1)), topicConfig(t), t.Name); err != nil {
		return fmt.Errorf("create topic %s: %w", t.Name, err)
	}
	_, err := a.leaders(ctx, t)
	return err
}

// leaders waits until every partition has a leader that answers for it, and returns them.
func (a *admin) leaders(ctx context.Context, t Topic) ([]int32, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		offsets, err := a.adm.ListEndOffsets(ctx, t.Name)
		ready := 0
		var leaders []int32
		if err == nil {
			offsets.Each(func(o kadm.ListedOffset) {
				if o.Err == nil && o.Offset >= 0 {
					ready++
				}
			})
			if ready == t.Partitions {
				return leaders, nil
			}
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("topic %s: %d of %d partitions answer: %w", t.Name, ready, t.Partitions, context.Cause(ctx))
		case <-tick.C:
		}
	}
}

func (a *admin) drop(ctx context.Context, t Topic) error {
	_, err := a.adm.DeleteTopic(ctx, t.Name)
	return err
}

func (a *admin) close() { a.client.Close() }

// freePort returns the first of n ports that nobody listens on.
func freePort(from, n int) (int, error) {
next:
	for port := from; port < from+2000; port += n {
		for i := range n {
			l, err := net.Listen("tcp", fmt.Sprintf("localhost:%d", port+i))
			if err != nil {
				continue next
			}
			l.Close()
		}
		return port, nil
	}
	return 0, fmt.Errorf("no %d free ports in a row from %d on", n, from)
}
