package recovery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/neterr"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/network/listeners"
	"gregor/internal/network/peer"
	"gregor/internal/node/recovery/rebuild"
	"gregor/internal/protocol/request"
)

const (
	askTimeout = 5 * time.Second
	clientID   = "gregor-recover"
)

// errUnreachable wraps the errors of connections that were not opened at all.
var errUnreachable = errors.New("cannot connect")

// question holds the address of a node that is queried during recovery, and the node's response.
type question struct {
	id   int32 // the node id, or noNodeID if it is unknown
	addr string
	dial peer.Dialer

	who    peer.Identity
	leader int32 // the quorum leader according to the node, or noNodeID
	err    error
}

func (q *question) String() string {
	if q.id == noNodeID {
		return "the controller at " + q.addr
	}
	return fmt.Sprintf("node %d at %s", q.id, q.addr)
}

// checkPeers refuses the recovery in two cases:
//   - A running broker has seen newer metadata than any that the recovery has found.
//   - A running controller has a metadata log.
//
// In the second case, the controller may have records that the recovery would lose. It may also be
// or become the leader, so that the recovery would create a second leader. The operator must stop
// that controller, and can then give its directory to the recovery as a source.
func (r *recovery) checkPeers(ctx context.Context, controllers []*question, best *metadata.Image) error {
	set, err := r.listeners()
	if err != nil {
		return err
	}
	for _, q := range controllers {
		q.dial = set.DialControllers
	}
	brokers := r.registeredBrokers(best, set)
	brokers = slices.DeleteFunc(brokers, func(q *question) bool {
		return slices.ContainsFunc(r.Directories, func(d *rebuild.Directory) bool { return d.NodeID == q.id })
	})
	if err := askAll(ctx, slices.Concat(brokers, controllers)); err != nil {
		return err
	}
	for _, q := range controllers {
		if q.err == nil && q.who.ClusterID == r.clusterID && q.leader != noNodeID {
			return fmt.Errorf(
				"%w: %s answers, and node %d leads the quorum. If that quorum has the cluster's topics, nothing has to be recovered: start this node, with an empty metadata directory if its own is damaged. "+
					"If the quorum was formatted again or restored from a backup, stop all controllers first", ErrRunning, q, q.leader)
		}
	}
	for _, q := range controllers {
		if err := r.judgeController(q); err != nil {
			return err
		}
	}
	for _, q := range brokers {
		if q.err != nil || q.who.ClusterID != r.clusterID {
			continue
		}
		if q.who.SeenOffset > best.Offset() || q.who.SeenEpoch > best.Epoch() {
			return fmt.Errorf(
				"%w: %s has seen the metadata up to offset %d, but the best copy ends at offset %d. Stop that broker, and add its directories with --from. %s",
				ErrRunning, q, q.who.SeenOffset, best.Offset(), exportAdvice)
		}
		add(&r.notes, "Broker %d runs at %s. Restart it after the recovery.", q.id, q.addr)
	}
	return nil
}

// checkBrokers refuses to rebuild the metadata in ZooKeeper while a broker of the cluster is
// running but not registered there. That broker may use another ZooKeeper or path, which has the
// real metadata. Or it may still be serving clients according to the lost metadata.
func (r *recovery) checkBrokers(ctx context.Context, best *metadata.Image) error {
	set, err := r.listeners()
	if err != nil {
		return err
	}
	brokers := r.registeredBrokers(best, set)
	if err := askAll(ctx, brokers); err != nil {
		return err
	}
	for _, q := range brokers {
		if q.err == nil && q.who.ClusterID == r.clusterID {
			return fmt.Errorf(
				"%w: %s runs in this cluster, but is not registered in this ZooKeeper. If it has another zookeeper.connect, the metadata is there, and nothing has to be recovered. "+
					"Otherwise stop all brokers, and add their directories with --from", ErrRunning, q)
		}
	}
	return nil
}

// listeners returns the node's listener configuration, which is needed to dial other nodes. It
// opens no port.
func (r *recovery) listeners() (*listeners.Set, error) {
	return listeners.New(listeners.Options{
		Live:   config.NewLive(r.Config),
		Disk:   r.FS,
		Dial:   r.dialMarked,
		Logger: slog.New(slog.DiscardHandler),
	})
}

func askAll(ctx context.Context, questions []*question) error {
	var wg sync.WaitGroup
	for _, q := range questions {
		wg.Go(func() { q.err = q.ask(ctx) })
	}
	wg.Wait()
	return ctx.Err()
}

func (r *recovery) judgeController(q *question) error {
	switch {
	case isSilence(q.err):
		if q.id != r.nodeID {
			add(&r.notes, "No answer from %s: %v.", q, neterr.Root(q.err))
		}
	case q.err != nil:
		return fmt.Errorf(
			"%w: something listens where %s should be, but cannot be asked whether it leads: %v. Stop it, or correct the TLS and SASL settings of the controller listener",
			ErrRunning, q, q.err)
	case q.who.ClusterID != "" && q.who.ClusterID != r.clusterID:
		add(&r.notes,
			"An answer from %s, which belongs to the other cluster %s. It cannot take part until its directories are moved to another place.",
			q, q.who.ClusterID)
	case q.who.HasLog:
		return fmt.Errorf(
			"%w: %s answers, and has a metadata log that may be longer. If most voters have their logs, start them, and nothing has to be recovered. "+
				"Otherwise stop that node, and add its directories with --from", ErrRunning, q)
	default:
		add(&r.notes, "An answer from %s, which has no metadata log.", q)
	}
	return nil
}

// isSilence reports whether err shows that no node runs at an address. A closed connection counts,
// because a proxy in front of a stopped node accepts connections and then closes them. A timeout
// after connecting does not count, because the node may only be paused or overloaded.
func isSilence(err error) bool {
	for _, silence := range []error{errUnreachable, peer.ErrPeerClosed, io.EOF} {
		if errors.Is(err, silence) {
			return true
		}
	}
	return neterr.IsReset(err)
}

func (r *recovery) dialMarked(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := r.Dial(ctx, addr)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errUnreachable, err)
	}
	return conn, nil
}

// registeredBrokers returns the other brokers in image, each with the address of its inter-broker
// listener or else of a plaintext listener. It omits brokers that have neither.
func (r *recovery) registeredBrokers(image *metadata.Image, set *listeners.Set) (brokers []*question) {
	for b := range image.Brokers() {
		var q *question
		for _, e := range b.Endpoints {
			switch {
			case e.Name == set.Configured.InterBroker:
				q = &question{id: b.ID, addr: e.Addr(), dial: set.DialBrokers}
			case e.SecurityProtocol == metadata.Plaintext && q == nil:
				q = &question{id: b.ID, addr: e.Addr(), dial: r.Dial}
			}
		}
		if q != nil && b.ID != r.nodeID {
			brokers = append(brokers, q)
		}
	}
	return brokers
}

func (q *question) ask(ctx context.Context) error {
	ctx, cancel := clock.WithSilenceLimit(ctx, askTimeout)
	defer cancel()
	q.leader = noNodeID
	c, err := peer.Dial(ctx, peer.Options{Addr: q.addr, ClientID: clientID, Dial: q.dial, MaxResponseBytes: 4 << 20})
	if err != nil {
		return err
	}
	defer c.Close()
	if c.IsApacheController() { // Apache Kafka does not support Hello.
		cluster, err := request.DescribeCluster(ctx, request.Func(c.Do), request.ClusterOptions{Controllers: true}, request.CodeOnly)
		if cluster != nil {
			q.who, q.leader = peer.Identity{ClusterID: cluster.ClusterID, HasLog: true}, cluster.ControllerID
		}
		return err
	}
	resp, err := c.Do(ctx, &peer.HelloRequest{From: peer.Identity{NodeID: noNodeID}})
	if err != nil {
		return err
	}
	q.who = resp.(*peer.HelloResponse).Identity
	if q.who.Controller && q.who.HasLog {
		// Only the leader of the quorum responds without an error.
		if quorum, err := request.DescribeQuorum(ctx, request.Func(c.Do), request.CodeOnly); err == nil {
			q.leader = quorum.LeaderID
		}
	}
	return nil
}
