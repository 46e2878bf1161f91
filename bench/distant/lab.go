package distant

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/bench/harness"
	"gregor/bench/load"
	"gregor/test/kit/namespace"
)

// brokers is the size of the cluster. Broker n runs on host n-1, and distant clients on the last.
const brokers = 3

// lab is the network of a suite.
type lab struct {
	Settings
	network *namespace.Network
	tlsPort int           // each broker's listener for clients with TLS
	delay   time.Duration // the round trip that is set
	topics  int           // how many topics have been created
}

func (l *lab) host(broker int32) *namespace.Host { return l.network.Hosts[broker-1] }

// config returns the configuration of the cluster. It writes a key store into the directory keys.
func (l *lab) config(port int, keys string) (harness.Config, error) {
	store, err := harness.WriteCertificate(keys)
	c := harness.Config{Nodes: brokers, Java: []string{"-Xms2G", "-Xmx2G", "-XX:-UseDynamicNumberOfCompilerThreads", "-XX:+AlwaysPreTouch"}}
	c.Extra = slices.Concat([]string{
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,TLS:SSL", "inter.broker.listener.name=PLAINTEXT",
		"ssl.keystore.type=PEM", "ssl.keystore.location=" + store,
		"replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector",
		"transaction.state.log.replication.factor=3", "transaction.state.log.min.isr=2",
		// Leaders stay where a case has put them, also when the machine is overloaded.
		"auto.leader.rebalance.enable=false", "broker.session.timeout.ms=18000", "controller.quorum.fetch.timeout.ms=10000",
		"initial.broker.registration.timeout.ms=300000",
		// Files are deleted and compacted soon.
		"log.segment.delete.delay.ms=100", "log.retention.check.interval.ms=1000", "log.cleaner.backoff.ms=200",
	}, l.Extra)
	for i, h := range l.network.Hosts[:brokers] {
		listeners := fmt.Sprintf("listeners=PLAINTEXT://%[1]s:%[2]d,CONTROLLER://%[1]s:%[3]d,TLS://%[1]s:%[4]d",
			h.Addr, port+2*i, port+2*i+1, l.tlsPort)
		c.Hosts = append(c.Hosts, harness.Host{Name: h.Addr, Start: h.Start, Extra: []string{listeners, "broker.rack=" + rack(int32(i+1))}})
	}
	return c, err
}

func rack(broker int32) string { return fmt.Sprint("zone-", broker) }

// reset prepares the network for a cluster that is about to start.
func (l *lab) reset() error {
	l.delay = l.RoundTrip
	return errors.Join(l.network.Heal(), l.network.SetRoundTrip(l.delay))
}

// shortestRoundTripMemory is how long the congestion control BBR remembers the shortest round trip
// of a connection. Until it forgets that time, it keeps the window too small for a longer one.
const shortestRoundTripMemory = 11 * time.Second

func (l *lab) setRoundTrip(ctx context.Context, d time.Duration) error {
	longer := d > l.delay
	l.delay = d
	if err := l.network.SetRoundTrip(d); err != nil || !longer {
		return err
	}
	return load.Sleep(ctx, shortestRoundTripMemory)
}

// run is one case on one system.
type run struct {
	*harness.Target
	*lab
	ctx       context.Context // ends with the case, and so closes the case's connections
	roundTrip time.Duration   // as measured
	created   []string        // the topics to delete after the case
}

// series returns the function that sets the conditions of a case, measures it, and cleans up.
func (l *lab) series(b benchmark) func(context.Context, *harness.Target) error {
	return func(ctx context.Context, t *harness.Target) (err error) {
		caseCtx, cancel := context.WithCancel(ctx)
		defer cancel()
		r := &run{Target: t, lab: l, ctx: caseCtx}
		if err := l.setRoundTrip(ctx, b.roundTrip); err != nil {
			return err
		}
		if r.roundTrip, err = l.link().Ping(ctx, l.delay); err != nil {
			return err
		}
		err = b.measure(r)
		cancel()
		l.network.SetSyncTime(0)
		if err != nil {
			return err
		}
		r.ctx = ctx
		return r.dropAll()
	}
}

// slowSyncs makes syncs slow for the rest of the case. It first waits until the brokers have made
// the syncs that the preparation has caused.
func (r *run) slowSyncs() error {
	const quiet, patience = 500 * time.Millisecond, 40
	for before, i := int64(-1), 0; before != r.allSyncs() && i < patience; i++ {
		before = r.allSyncs()
		if err := load.Sleep(r.ctx, quiet); err != nil {
			return err
		}
	}
	r.network.SetSyncTime(r.SyncTime)
	return nil
}

func (r *run) allSyncs() (n int64) {
	for _, h := range r.network.Hosts {
		n += h.Syncs()
	}
	return n
}

func (r *run) addr(broker int32) string { return r.Addrs()[broker-1] }

func (r *run) node(broker int32) harness.Node { return r.Node(int(broker - 1)) }

// open returns a connection from a near client.
func (r *run) open(addr string) (*load.Conn, error) { return load.Open(r.ctx, load.DialTCP, addr) }
