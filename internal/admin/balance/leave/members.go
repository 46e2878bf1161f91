package leave

import (
	"context"
	"maps"
	"math"
	"slices"

	"gregor/internal/admin/balance/run"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// silenceMs is how long a node has not fetched the metadata log before it counts as stopped. A running one fetches twice a second.
const silenceMs = 2000

// members are the nodes of a cluster at one moment.
type members struct {
	nodes      map[int32]member
	leader     int32 // the active controller of the quorum
	nowMs      int64 // by its clock
	offered    map[kmsg.Key]int16
	features   map[string]int16
	operations int32 // a bit for each operation that the user may do on the cluster
}

// member is a node. The zero value is one that the cluster does not know.
type member struct {
	registered  bool // as a broker
	serves      bool // as a broker that is not fenced
	votes       bool
	observes    bool     // it has fetched the metadata log in the last minutes, and not as a voter
	directory   [16]byte // of a voter; zero if the active controller does not know it
	lastFetchMs int64
}

func readMembers(ctx context.Context, client run.Client) (*members, error) {
	m := &members{nodes: map[int32]member{}, leader: -1, offered: map[kmsg.Key]int16{}, features: map[string]int16{}}
	to := client(run.AnyBroker)
	err := m.readVersions(ctx, to)
	if err == nil {
		err = m.readBrokers(ctx, to)
	}
	if err == nil && m.hasQuorum() {
		err = m.readQuorum(ctx, to)
	}
	return m, err
}

// awaitMembers is readMembers with retries.
func awaitMembers(ctx context.Context, client run.Client, t timing) (m *members, err error) {
	err = t.retry(ctx, "ask for the nodes of the cluster", func() error {
		m, err = readMembers(ctx, client)
		return err
	})
	return m, err
}

func (m *members) readVersions(ctx context.Context, to kmsg.Requestor) error {
	resp, err := request.APIVersions(ctx, withTimeout(to), "gregor-decommission", "1", needing("Describe"))
	if err != nil {
		return err
	}
	for _, k := range resp.ApiKeys {
		m.offered[kmsg.Key(k.ApiKey)] = k.MaxVersion
	}
	for _, f := range resp.FinalizedFeatures {
		m.features[f.Name] = f.MaxVersionLevel
	}
	return nil
}

func (m *members) readBrokers(ctx context.Context, to kmsg.Requestor) error {
	o := request.ClusterOptions{Fenced: m.listsFenced(), Operations: true}
	resp, err := request.DescribeCluster(ctx, withTimeout(to), o, needing("Describe"))
	if err != nil {
		return err
	}
	for _, b := range resp.Brokers {
		m.nodes[b.NodeID] = member{registered: true, serves: !b.IsFenced}
	}
	m.operations = resp.ClusterAuthorizedOperations
	return nil
}

func (m *members) readQuorum(ctx context.Context, to kmsg.Requestor) error {
	quorum, err := request.DescribeQuorum(ctx, withTimeout(to), needing("Describe"))
	if err != nil {
		return err
	}
	m.leader = quorum.LeaderID
	for _, o := range quorum.Observers {
		n := m.nodes[o.ReplicaID]
		n.observes = true
		n.lastFetchMs = max(n.lastFetchMs, o.LastFetchTimestamp)
		m.nodes[o.ReplicaID] = n
	}
	// A voter that has got a new directory is also an observer. That process does not vote, so its fetches do not count.
	for _, v := range quorum.CurrentVoters {
		n := m.nodes[v.ReplicaID]
		n.votes = true
		n.directory = v.ReplicaDirectoryID
		n.lastFetchMs = v.LastFetchTimestamp
		m.nodes[v.ReplicaID] = n
		m.nowMs = max(m.nowMs, v.LastFetchTimestamp) // the leader reports the present for itself
	}
	if !m.nodes[m.leader].votes {
		return request.ErrIncomplete // the quorum is between two leaders
	}
	return nil
}

func (m *members) offers(key kmsg.Key) bool {
	_, ok := m.offered[key]
	return ok
}

// hasQuorum is false if the metadata is in ZooKeeper.
func (m *members) hasQuorum() bool { return m.offers(kmsg.DescribeQuorum) }

// listsFenced reports whether brokers that are down are among the members (KIP-1073).
func (m *members) listsFenced() bool { return m.offered[kmsg.DescribeCluster] >= 2 }

// fetches reports whether a node has fetched the metadata log just now.
func (m *members) fetches(id int32) bool {
	n := m.nodes[id]
	return (n.votes || n.observes) && m.nowMs-n.lastFetchMs <= silenceMs
}

// ids returns the nodes that fit, in the order of their ids.
func (m *members) ids(fits func(member) bool) []int32 {
	all := slices.Sorted(maps.Keys(m.nodes))
	return slices.DeleteFunc(all, func(id int32) bool { return !fits(m.nodes[id]) })
}

// checkPermissions finds a missing permission on the cluster before the first change.
func (m *members) checkPermissions() error {
	if m.operations == math.MinInt32 { // the broker has not said
		return nil
	}
	for _, needed := range []struct {
		operation kmsg.ACLOperation
		name      string
	}{
		{kmsg.ACLOperationDescribe, "Describe"},
		{kmsg.ACLOperationAlter, "Alter"},
		{kmsg.ACLOperationAlterConfigs, "AlterConfigs"},
	} {
		if m.operations&(1<<needed.operation) == 0 {
			return &run.Denied{Operation: needed.name}
		}
	}
	return nil
}
