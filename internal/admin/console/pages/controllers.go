package pages

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/console/view"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

type quorumNode = kmsg.DescribeQuorumResponseTopicPartitionReplicaState

func controllers(ctx context.Context, r *Request, p *view.Page) error {
	if r.Node.ZooKeeperContact != nil {
		p.Add(zooKeeper(ctx, r))
		return nil
	}
	section, err := quorum(ctx, r)
	section.Live, section.Title, section.Problem = "quorum", "Metadata log", problem(err)
	p.Add(section)
	return nil
}

func quorum(ctx context.Context, r *Request) (s view.Section, err error) {
	q, err := request.DescribeQuorum(ctx, r.Kafka, cluster.Refusal)
	if err != nil {
		return s, err
	}
	s.Facts = []view.Fact{
		view.NewFact("Active controller", view.Text(fmt.Sprint("Node ", q.LeaderID))),
		view.NewFact("Epoch", view.Count(q.LeaderEpoch)),
		view.NewFact("High watermark", offsetCell(q.HighWatermark)),
	}
	nodes := slices.Concat(q.CurrentVoters, q.Observers)
	slices.SortFunc(nodes, func(a, b quorumNode) int { return cmp.Compare(a.ReplicaID, b.ReplicaID) })
	s.Table = view.Paged(r.Query, "nodes", "Node, Role, End offset, Lag, Last caught up (UTC)", nodes, func(n quorumNode) view.Row {
		role := view.Text("observer")
		if n.ReplicaID == q.LeaderID {
			role = view.Text("active").As(view.Good)
		} else if slices.ContainsFunc(q.CurrentVoters, func(v quorumNode) bool { return v.ReplicaID == n.ReplicaID }) {
			role = view.Text("voter")
		}
		lag := max(0, q.HighWatermark-max(0, n.LogEndOffset))
		return view.Row{view.Text(n.ReplicaID), role, offsetCell(n.LogEndOffset), view.Count(lag), view.Time(n.LastCaughtUpTimestamp)}
	})
	return s, nil
}

// zooKeeper shows the state of this broker's ZooKeeper session, if the user may read the broker's
// settings.
func zooKeeper(ctx context.Context, r *Request) view.Section {
	all, err := brokerSettings.describe(ctx, r, fmt.Sprint(r.Node.ID))
	s := view.Section{Live: "zookeeper", Title: "ZooKeeper", Problem: problem(err)}
	if err != nil {
		return s
	}
	contact := r.Node.ZooKeeperContact()
	since := contact.Abs().Round(time.Second).String()
	session := view.Text("connected for " + since).As(view.Good)
	if contact <= 0 {
		session = view.Text("lost or locked out for " + since).As(view.Bad)
	}
	controller := view.Text("none").As(view.Bad)
	if r.state.Controller >= 0 {
		controller = view.Text(fmt.Sprint("Broker ", r.state.Controller))
	}
	s.Facts = []view.Fact{view.NewFact("Active controller", controller), view.NewFact(fmt.Sprint("Session of broker ", r.Node.ID), session)}
	all = slices.DeleteFunc(all, func(c setting) bool { return !strings.HasPrefix(c.Name, "zookeeper.") || c.Value == nil })
	s.Table = view.Paged(r.Query, "settings", "Setting, Value, Source", all, func(c setting) view.Row {
		return view.Row{view.Text(c.Name), settingValue(c.Name, c.Value, c.IsSensitive), source(c.Source)}
	})
	return s
}
