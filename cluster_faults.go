package gregor

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"gregor/internal/network/fault"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Fault selects client requests, and describes what happens to them or to their responses. At least
// one of Drop and Delay must be set. Requests between nodes are never affected.
type Fault struct {
	// API is the name of a Kafka API, such as Produce, Fetch, OffsetCommit or EndTxn. An empty name
	// selects all APIs except ApiVersions, SaslHandshake and SaslAuthenticate, so that clients can
	// still connect.
	API string

	// Node is the id of the node that receives the request. Zero selects all nodes.
	Node int32

	// ClientID is the client.id of the sender. An empty id selects all clients.
	ClientID string

	// Count is the maximum number of times that the fault is triggered, summed over all nodes. If
	// Count is zero, the fault lasts until it is removed.
	Count int

	// Response applies the fault to the response, after the broker has done the work. By default
	// the fault applies to the request, before the broker sees it.
	Response bool

	// Delay holds the request or response back. Later messages on the same connection wait too.
	Delay time.Duration

	// Drop discards the request or response after Delay. It also closes the connection, because TCP
	// cannot skip a message.
	Drop bool
}

// Injection is a [Fault] that is in effect.
type Injection struct {
	network *fault.Network
	rule    *fault.Rule
}

// Inject puts a fault into effect, including on connections that are already open. If several
// faults match a request or a response, the oldest fault applies.
func (c *Cluster) Inject(f Fault) (*Injection, error) {
	key, known := apiKey(f.API)
	switch {
	case !known:
		return nil, fmt.Errorf("gregor: Fault.API %q is unknown; use a name of Kafka's protocol, such as Produce or OffsetCommit", f.API)
	case f.Node != 0 && c.Node(f.Node) == nil:
		return nil, fmt.Errorf("gregor: Fault.Node is %d; the ids are 1 to %d", f.Node, len(c.nodes))
	case f.Count < 0 || f.Delay < 0:
		return nil, errors.New("gregor: Fault.Count and Fault.Delay must not be negative")
	case !f.Drop && f.Delay == 0:
		return nil, errors.New("gregor: the fault does nothing; set Drop or Delay")
	}
	rule := &fault.Rule{Key: key, Node: f.Node, ClientID: f.ClientID, Response: f.Response, Count: f.Count, Delay: f.Delay, Drop: f.Drop}
	c.network.Add(rule)
	return &Injection{&c.network, rule}, nil
}

func apiKey(name string) (key int16, known bool) {
	for key := range int16(kmsg.MaxKey + 1) {
		if strings.EqualFold(name, kmsg.NameForKey(key)) && kmsg.RequestForKey(key) != nil {
			return key, true
		}
	}
	return fault.AnyAPI, name == ""
}

// Hits returns the number of times that the fault has been triggered. A delay is counted when it
// starts.
func (i *Injection) Hits() int { return i.rule.Hits() }

// Remove ends the fault, and releases the messages that it is delaying. It may be called twice.
func (i *Injection) Remove() { i.network.Remove(i.rule) }

// Isolate cuts the node off from the other nodes. Clients still reach the node, and it still
// considers itself the leader of its partitions. The controller fences it after
// broker.session.timeout.ms.
func (n *Node) Isolate() { n.machine.SetReach(fault.ClientsOnly) }

// Disconnect is like [Node.Isolate], and also cuts the node off from clients. They can connect, but
// their requests and its responses wait until [Node.Reconnect].
func (n *Node) Disconnect() { n.machine.SetReach(fault.Nobody) }

// Reconnect ends [Node.Isolate] and [Node.Disconnect].
func (n *Node) Reconnect() { n.machine.SetReach(fault.Everybody) }

// FillDisk makes the node's disk look full. As a leader the node refuses records with
// KAFKA_STORAGE_ERROR, and as a follower it falls behind. Reads continue. So do commits and
// metadata changes, because a broker reserves disk space for them.
func (n *Node) FillDisk() { n.machine.DiskFull.Store(true) }

// FreeDisk ends [Node.FillDisk]. The node notices it within a second.
func (n *Node) FreeDisk() { n.machine.DiskFull.Store(false) }
