package leave

import (
	"context"
	"maps"
	"math"
	"slices"

	"gregor/internal/admin/balance/run"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// silenceMs is the time without a fetch of the metadata log after which a node counts as stopped. A
// running node fetches twice a second.
const silenceMs = 2000

// members is a snapshot of the cluster's brokers and controllers.
type members struct {
	nodes      map[int32]member
	leader     int32 // the active controller of the quorum
	nowMs      int64 // nowMs is the current time on the active controller.
	offered    map[kmsg.Key]int16
	features   map[string]int16
	operations int32 // a bit for each operation that the user may do on the cluster
}

// member describes a node. The zero value describes a node that is unknown to the cluster.
type member struct {
	registered  bool // registered is set if the node is a registered broker.
	serves      bool // serves is set if the node is an unfenced broker.
	votes       bool
	observes    bool       // observes is set if the node recently fetched metadata as an observer.
	directory   ident.UUID // directory is a voter's directory id, or zero if unknown.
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

// awaitMembers is like readMembers, but retries after errors.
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
	// A voter that restarted with a new directory id is listed twice: as a voter with the old
	// directory id, and as an observer with the new one. The new process cannot vote, so use the
	// fetch time of the voter entry.
	for _, v := range quorum.CurrentVoters {
		n := m.nodes[v.ReplicaID]
		n.votes = true
		n.directory = v.ReplicaDirectoryID
		n.lastFetchMs = v.LastFetchTimestamp
		m.nodes[v.ReplicaID] = n
		m.nowMs = max(m.nowMs, v.LastFetchTimestamp) // The leader's own entry holds its current time.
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

// listsFenced reports whether the cluster's DescribeCluster responses can include fenced brokers
// (KIP-1073).
func (m *members) listsFenced() bool { return m.offered[kmsg.DescribeCluster] >= 2 }

// fetches reports whether a node has fetched the metadata log within the last silenceMs.
func (m *members) fetches(id int32) bool {
	n := m.nodes[id]
	return (n.votes || n.observes) && m.nowMs-n.lastFetchMs <= silenceMs
}

// ids returns the sorted ids of the nodes that satisfy the predicate.
func (m *members) ids(fits func(member) bool) []int32 {
	all := slices.Sorted(maps.Keys(m.nodes))
	return slices.DeleteFunc(all, func(id int32) bool { return !fits(m.nodes[id]) })
}

// checkPermissions returns a *run.Denied if the user lacks a cluster permission that a decommission
// needs.
func (m *members) checkPermissions() error {
	if m.operations == math.MinInt32 { // The broker did not report the authorized operations.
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
