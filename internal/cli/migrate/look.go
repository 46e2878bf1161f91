package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	"gregor/internal/network/peer"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	answerTimeout = 5 * time.Second
	// A voter counts as lagging if it has not caught up with the metadata log for behindMs.
	behindMs = 2000
)

var errZooKeeper = errors.New("the metadata of this cluster is in ZooKeeper; use gregor migrate zookeeper")

// nodes sends requests to individual nodes. It neither retries nor caches, because that would hide
// that a node has stopped.
type nodes struct {
	brokerProps, controllerProps map[string]string

	// clusterID is the id from the first response. Later responses must match it.
	clusterID string
	// brokers lists all broker addresses seen so far, starting with the address that answered most
	// recently.
	brokers []string
	clients map[string]*kgo.Client
}

// address is a kmsg.Requestor for one node.
type address struct {
	client *kgo.Client
	err    error
}

func (a address) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if a.err != nil {
		return nil, a.err
	}
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	resp, err := a.client.SeedBrokers()[0].Request(ctx, req)
	if e, ok := errors.AsType[*client.UnreachableError](err); ok {
		err = tool.Cause(e.Last)
	}
	return resp, err
}

func (n *nodes) at(addr string, props map[string]string) address {
	if n.clients[addr] == nil {
		c, err := client.NewProbe(addr, client.LimitEachWait(props))
		if err != nil {
			return address{err: err}
		}
		n.clients[addr] = c
	}
	return address{client: n.clients[addr]}
}

func (n *nodes) broker() address { return n.at(n.brokers[0], n.brokerProps) }

func (n *nodes) member(m *member) address {
	if m.serves || !m.Voter {
		return n.at(m.Address, n.brokerProps)
	}
	return n.at(m.Address, n.controllerProps)
}

// close closes all connections. The next request opens a new one.
func (n *nodes) close() {
	for _, c := range n.clients {
		c.Close()
	}
	clear(n.clients)
}

// look fetches the state of the cluster from the first broker that can provide it.
func (n *nodes) look(ctx context.Context) (c *cluster, err error) {
	// Reconnect, because a node may have switched between Apache Kafka and gregor, and now support
	// other API versions.
	n.close()
	for range n.brokers {
		if c, err = n.lookFrom(ctx, n.broker()); err == nil {
			n.identify(ctx, c)
			return c, nil
		}
		err = fmt.Errorf("%s: %w", n.brokers[0], err)
		n.brokers = append(n.brokers[1:], n.brokers[0])
	}
	return nil, err
}

func (n *nodes) lookFrom(ctx context.Context, a address) (*cluster, error) {
	c := &cluster{features: map[string]int16{}}
	for _, read := range []func(context.Context, address) error{c.readFeatures, c.readBrokers, c.readPartitions, c.readVoters} {
		if err := read(ctx, a); err != nil {
			return nil, err
		}
	}
	n.clusterID = cmp.Or(n.clusterID, c.id)
	if n.clusterID != c.id {
		return nil, fmt.Errorf("it belongs to cluster %s, not %s", c.id, n.clusterID)
	}
	slices.SortFunc(c.nodes, func(a, b *member) int { return cmp.Compare(a.ID, b.ID) })
	for _, m := range c.nodes {
		if m.serves && !slices.Contains(n.brokers, m.Address) {
			n.brokers = append(n.brokers, m.Address)
		}
	}
	return c, nil
}

func versions(ctx context.Context, a address) (*kmsg.ApiVersionsResponse, error) {
	return request.APIVersions(ctx, a, peer.SoftwareName, tool.KafkaVersion, request.CodeOnly)
}

// identify uses ApiVersions to find out whether each node runs gregor or Apache Kafka.
func (n *nodes) identify(ctx context.Context, c *cluster) {
	var asking sync.WaitGroup
	for _, m := range c.nodes {
		if !m.serves && !m.Voter {
			m.probeErr = errors.New("it is fenced")
			continue
		}
		a := n.member(m)
		asking.Go(func() {
			var resp *kmsg.ApiVersionsResponse
			resp, m.probeErr = versions(ctx, a)
			switch {
			case m.probeErr != nil:
			case peer.HasGregorTag(resp):
				m.Program = gregor
			case request.Supports(resp, kmsg.DescribeQuorum, 2): // Apache Kafka has this version since 3.9.
				m.Program = apache
			case request.Supports(resp, kmsg.DescribeQuorum, 0):
				m.Program = tooOld
			default:
				m.probeErr = errors.New("it is starting")
			}
		})
	}
	asking.Wait()
}

func (c *cluster) readFeatures(ctx context.Context, a address) error {
	resp, err := versions(ctx, a)
	if err != nil {
		return err
	}
	if !request.Supports(resp, kmsg.DescribeQuorum, 0) {
		return errZooKeeper
	}
	for _, f := range resp.FinalizedFeatures {
		c.features[f.Name] = f.MaxVersionLevel
	}
	return nil
}

// add returns the node with the given id, first adding it to the cluster if it is unknown.
func (c *cluster) add(id int32) *member {
	m := c.node(id)
	if m.Address == "" {
		m.Address = "address unknown"
		c.nodes = append(c.nodes, m)
	}
	return m
}

func (c *cluster) readBrokers(ctx context.Context, a address) error {
	resp, err := request.DescribeCluster(ctx, a, request.ClusterOptions{Fenced: true}, tool.Answer)
	if err != nil {
		return err
	}
	c.id = resp.ClusterID
	for _, b := range resp.Brokers {
		m := c.add(b.NodeID)
		m.Address, m.Registered, m.serves = net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))), true, !b.IsFenced
	}
	return nil
}

func (c *cluster) readPartitions(ctx context.Context, a address) error {
	moving, err := request.ListReassignments(ctx, a, int32(answerTimeout.Milliseconds()), tool.Answer)
	if err != nil {
		return err
	}
	topics, err := client.AllTopics(ctx, a)
	if err != nil {
		return err
	}
	for _, t := range topics {
		for _, from := range t.Partitions {
			p := partition{
				TopicPartition: ident.TopicPartition{Topic: *t.Topic, Partition: from.Partition},
				replicas:       from.Replicas,
				isr:            from.ISR,
			}
			if move, ok := moving[p.TopicPartition]; ok {
				p.moving = true
				p.replicas = move.Replicas
				p.adding = move.AddingReplicas
				p.removing = move.RemovingReplicas
			}
			for _, id := range p.replicas {
				c.add(id)
			}
			c.partitions = append(c.partitions, p)
		}
	}
	slices.SortFunc(c.partitions, func(a, b partition) int { return ident.TopicPartition.Compare(a.TopicPartition, b.TopicPartition) })
	return nil
}

func (c *cluster) readVoters(ctx context.Context, a address) error {
	q, err := request.DescribeQuorum(ctx, a, tool.Answer)
	if err != nil {
		return err
	}
	c.leader = q.LeaderID
	// nowMs approximates the current time on the leader's clock.
	var nowMs int64
	for _, v := range q.CurrentVoters {
		nowMs = max(nowMs, v.LastCaughtUpTimestamp)
	}
	for _, v := range q.CurrentVoters {
		m := c.add(v.ReplicaID)
		m.Voter, m.behind = true, nowMs-v.LastCaughtUpTimestamp > behindMs
	}
	for _, v := range q.Nodes {
		if len(v.Listeners) == 0 {
			continue
		}
		m := c.node(v.NodeID)
		m.controllerAddress = net.JoinHostPort(v.Listeners[0].Host, strconv.Itoa(int(v.Listeners[0].Port)))
		if !m.serves {
			m.Address = m.controllerAddress
		}
	}
	return nil
}
