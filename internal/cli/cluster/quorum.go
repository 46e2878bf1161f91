package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func (f *quorumFlags) run(ctx context.Context, io tool.IO) error {
	if err := f.check(); err != nil {
		return err
	}
	path := f.connection.Config.Value()
	if f.connection.Config.Seen() {
		if _, err := os.Stat(path); errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("Properties file %s does not exists!", path)
		}
	}
	// Files and options are checked before the tool connects.
	var added, removed *quorumVoter
	var err error
	switch f.Rest[0] {
	case "add-controller":
		added, err = f.voterToAdd()
	case "remove-controller":
		removed, err = f.voterToRemove()
	}
	if err != nil {
		return err
	}
	ctx, cluster, done, err := f.connection.DialCluster(ctx, io)
	if err != nil {
		return err
	}
	defer done()
	switch {
	case added != nil:
		return addVoter(ctx, cluster, added, f.dryRun.Seen())
	case removed != nil:
		return removeVoter(ctx, cluster, removed, f.dryRun.Seen())
	case f.replication.Seen():
		return printQuorumReplication(ctx, cluster, f.humanReadable.Seen(), f.JSON())
	}
	return printQuorumStatus(ctx, cluster, f.JSON())
}

// quorumState is the result of the describe subcommand, in both text and JSON output.
type quorumState struct {
	ClusterID            string          `json:"clusterId,omitempty"`
	LeaderID             int32           `json:"leaderId"`
	LeaderEpoch          int32           `json:"leaderEpoch"`
	HighWatermark        int64           `json:"highWatermark"`
	MaxFollowerLag       int64           `json:"maxFollowerLag"`
	MaxFollowerLagTimeMs int64           `json:"maxFollowerLagTimeMs"` // -1: not known
	Voters               []quorumReplica `json:"currentVoters"`
	Observers            []quorumReplica `json:"currentObservers"`
}

type quorumReplica struct {
	ID                      int32    `json:"id"`
	DirectoryID             *string  `json:"directoryId"`
	Endpoints               []string `json:"endpoints"` // LISTENER://host:port
	Status                  string   `json:"status"`    // Leader, Follower or Observer
	LogEndOffset            int64    `json:"logEndOffset"`
	Lag                     int64    `json:"lag"`
	LastFetchTimestampMs    int64    `json:"lastFetchTimestamp"`    // -1: not known
	LastCaughtUpTimestampMs int64    `json:"lastCaughtUpTimestamp"` // -1: not known
}

func readQuorum(ctx context.Context, c *client.Cluster) (*quorumState, error) {
	q, err := request.DescribeQuorum(ctx, c, tool.Answer)
	// The client library uses this message when the broker does not advertise the API.
	if err != nil && strings.Contains(err.Error(), "broker is too old") {
		return nil, errors.New(
			"The node does not support DESCRIBE_QUORUM: its cluster's metadata is in ZooKeeper, where there is no quorum of controllers")
	}
	if err != nil {
		return nil, err
	}
	return newQuorumState(q.DescribeQuorumResponseTopicPartition, q.Nodes)
}

func newQuorumState(p kmsg.DescribeQuorumResponseTopicPartition, nodes []kmsg.DescribeQuorumResponseNode) (*quorumState, error) {
	endpoints := map[int32][]string{}
	for _, n := range nodes {
		for _, l := range n.Listeners {
			endpoints[n.NodeID] = append(endpoints[n.NodeID], l.Name+"://"+net.JoinHostPort(l.Host, strconv.Itoa(int(l.Port))))
		}
	}
	s := &quorumState{
		LeaderID:      p.LeaderID,
		LeaderEpoch:   p.LeaderEpoch,
		HighWatermark: p.HighWatermark,
		Voters:        []quorumReplica{},
		Observers:     []quorumReplica{},
	}
	replicas := func(states []kmsg.DescribeQuorumResponseTopicPartitionReplicaState, status string) (out []quorumReplica) {
		out = []quorumReplica{}
		for _, r := range states {
			q := quorumReplica{ID: r.ReplicaID, Endpoints: endpoints[r.ReplicaID], Status: status,
				LogEndOffset: r.LogEndOffset, LastFetchTimestampMs: r.LastFetchTimestamp, LastCaughtUpTimestampMs: r.LastCaughtUpTimestamp}
			if r.ReplicaDirectoryID != [16]byte{} {
				id := ident.UUID(r.ReplicaDirectoryID).String()
				q.DirectoryID = &id
			}
			if q.Endpoints == nil {
				q.Endpoints = []string{}
			}
			out = append(out, q)
		}
		return out
	}
	s.Voters = replicas(p.CurrentVoters, "Follower")
	s.Observers = replicas(p.Observers, "Observer")
	var leader, slowest *quorumReplica
	for i := range s.Voters {
		v := &s.Voters[i]
		if v.ID == s.LeaderID {
			leader, v.Status = v, "Leader"
		}
		if slowest == nil || v.LogEndOffset < slowest.LogEndOffset {
			slowest = v
		}
	}
	if leader == nil {
		return nil, fmt.Errorf("the quorum's leader, %d, is not among its voters; a change of voters may be under way: try again",
			s.LeaderID)
	}
	for _, list := range [][]quorumReplica{s.Voters, s.Observers} {
		for i := range list {
			list[i].Lag = leader.LogEndOffset - list[i].LogEndOffset
		}
	}
	s.MaxFollowerLag = slowest.Lag
	switch {
	case slowest == leader:
	case leader.LastCaughtUpTimestampMs >= 0 && slowest.LastCaughtUpTimestampMs >= 0:
		s.MaxFollowerLagTimeMs = leader.LastCaughtUpTimestampMs - slowest.LastCaughtUpTimestampMs
	default:
		s.MaxFollowerLagTimeMs = -1
	}
	return s, nil
}

func printQuorumStatus(ctx context.Context, c *client.Cluster, asJSON bool) error {
	cluster, err := c.Describe(ctx, false)
	if err != nil {
		return err
	}
	s, err := readQuorum(ctx, c)
	if err != nil {
		return err
	}
	s.ClusterID = cluster.ClusterID
	if asJSON {
		return tool.PrintJSON(c.IO.Out, s)
	}
	fmt.Fprintf(c.IO.Out,
		"ClusterId:              %s\nLeaderId:               %d\nLeaderEpoch:            %d\nHighWatermark:          %d\n"+
			"MaxFollowerLag:         %d\nMaxFollowerLagTimeMs:   %d\nCurrentVoters:          %s\nCurrentObservers:       %s\n",
		s.ClusterID, s.LeaderID, s.LeaderEpoch, s.HighWatermark, s.MaxFollowerLag,
		s.MaxFollowerLagTimeMs, replicaList(s.Voters), replicaList(s.Observers))
	return nil
}

// replicaList formats replicas as [{"id": 1, "directoryId": "...", "endpoints":
// ["CONTROLLER://localhost:9093"]}].
func replicaList(replicas []quorumReplica) string {
	items := make([]string, len(replicas))
	for i, r := range replicas {
		id := "null"
		if r.DirectoryID != nil {
			id = `"` + *r.DirectoryID + `"`
		}
		items[i] = fmt.Sprintf(`{"id": %d, "directoryId": %s`, r.ID, id)
		if len(r.Endpoints) > 0 {
			items[i] += `, "endpoints": ["` + strings.Join(r.Endpoints, `", "`) + `"]`
		}
		items[i] += "}"
	}
	return "[" + strings.Join(items, ", ") + "]"
}

func printQuorumReplication(ctx context.Context, c *client.Cluster, humanReadable, asJSON bool) error {
	s, err := readQuorum(ctx, c)
	if err != nil {
		return err
	}
	if asJSON {
		return tool.PrintJSON(c.IO.Out, s.inOrder())
	}
	now := time.Now().UnixMilli()
	rows := [][]string{{"NodeId", "DirectoryId", "LogEndOffset", "Lag", "LastFetchTimestamp", "LastCaughtUpTimestamp", "Status"}}
	for _, r := range s.inOrder() {
		id := ident.UUID{}.String()
		if r.DirectoryID != nil {
			id = *r.DirectoryID
		}
		fetched, caughtUp := strconv.FormatInt(r.LastFetchTimestampMs, 10), strconv.FormatInt(r.LastCaughtUpTimestampMs, 10)
		if humanReadable {
			if fetched, err = ago(now, r.LastFetchTimestampMs, "last fetch"); err != nil {
				return err
			}
			if caughtUp, err = ago(now, r.LastCaughtUpTimestampMs, "last caught up"); err != nil {
				return err
			}
		}
		rows = append(rows, []string{
			strconv.Itoa(int(r.ID)), id, strconv.FormatInt(r.LogEndOffset, 10), strconv.FormatInt(r.Lag, 10), fetched, caughtUp, r.Status,
		})
	}
	tool.PrintTable(c.IO.Out, rows)
	return nil
}

// inOrder returns the leader, then the other voters, then the observers.
func (s *quorumState) inOrder() []quorumReplica {
	var out []quorumReplica
	for _, leads := range []bool{true, false} {
		for _, v := range s.Voters {
			if (v.Status == "Leader") == leads {
				out = append(out, v)
			}
		}
	}
	return append(out, s.Observers...)
}

// ago formats a timestamp as "N ms ago". It fails if the timestamp is 0 or in the future, which
// suggests that the clocks disagree.
func ago(nowMs, thenMs int64, what string) (string, error) {
	switch {
	case thenMs < 0:
		return "-1", nil
	case thenMs == 0 || thenMs > nowMs:
		return "", fmt.Errorf(
			"Error while computing relative time, possible drift in system clock.\nCurrent timestamp is %d, %s timestamp is %d",
			nowMs, what, thenMs)
	}
	return fmt.Sprintf("%d ms ago", nowMs-thenMs), nil
}

// quorumUnsupported adds an explanation to the errors with which a cluster refuses to change its
// voters.
func quorumUnsupported(err error) error {
	if errors.Is(err, kerr.UnsupportedVersion) {
		return fmt.Errorf(tool.Advice("%w The set of voters can change only when kraft.version is 1: see kafka-features.sh describe"), err)
	}
	return err
}
