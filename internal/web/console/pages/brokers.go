package pages

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/web/console/cluster"
	"gregor/internal/web/console/view"
)

// disk is a log directory of a broker.
type disk struct {
	kmsg.DescribeLogDirsResponseDir
	broker int32
}

// disks describes the log directories of the brokers that are up.
func disks(ctx context.Context, r *Request) (all []disk, err error) {
	responses, err := cluster.AskAll[*kmsg.DescribeLogDirsResponse](ctx, r.Kafka, r.state.Up(), func(int32) kmsg.Request {
		return new(kmsg.DescribeLogDirsRequest)
	})
	for id, resp := range responses {
		err = cmp.Or(err, cluster.Refusal(resp.ErrorCode, nil))
		for _, dir := range resp.Dirs {
			all = append(all, disk{dir, id})
		}
	}
	slices.SortFunc(all, func(a, b disk) int { return cmp.Or(cmp.Compare(a.broker, b.broker), cmp.Compare(a.Dir, b.Dir)) })
	return all, err
}

func brokers(ctx context.Context, r *Request, p *view.Page) error {
	dirs, err := disks(ctx, r)
	p.Add(view.Section{
		Live: "brokers", Note: "Cluster " + r.state.ClusterID,
		Table: view.Paged(r.Query, "brokers", "Broker, State, Address, Rack, Leads, Replicas, Records/s", r.state.Brokers, brokerRow),
	}, view.Section{
		Live: "disks", Title: "Disks", Problem: problem(err),
		Table: view.Paged(r.Query, "disks", "Broker, Directory, State, Logs, Free, Disk in use", dirs, diskRow),
	}, view.Act("elect", "Elect preferred leaders", "Each partition is led by its first replica again, if that is in sync."))
	return nil
}

func brokerRow(b cluster.Broker) view.Row {
	name, state := view.Text(fmt.Sprint("Broker ", b.NodeID)), view.Text("down").As(view.Bad)
	if !b.Down {
		name, state = name.To(brokerSettings.path(), "name", fmt.Sprint(b.NodeID)), view.Text("up").As(view.Good)
	}
	return view.Row{
		name, state, view.Text(net.JoinHostPort(b.Host, fmt.Sprint(b.Port))), view.Text(text(b.Rack)),
		view.Count(b.Leads), view.Count(b.Replicas), view.Text(view.Rate(b.Rate)),
	}
}

func diskRow(d disk) view.Row {
	var size int64
	for _, t := range d.Topics {
		for _, p := range t.Partitions {
			size += p.Size
		}
	}
	state := view.Text("online").As(view.Good)
	if d.ErrorCode != 0 {
		state = view.Text("offline").As(view.Bad)
	} else if d.IsCordoned {
		state = view.Text("cordoned").As(view.Warn)
	}
	return view.Row{
		view.Text(d.broker), view.Text(d.Dir).As(view.Code), state, view.Text(view.Size(size)),
		view.Text(view.Size(d.UsableBytes)), view.Bar(d.TotalBytes-d.UsableBytes, d.TotalBytes),
	}
}
