package pages

import (
	"context"
	"fmt"
	"net"

	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/console/view"
	"gregor/internal/base/buildinfo"
)

func brokers(ctx context.Context, r *Request, p *view.Page) error {
	dirs, err := r.Kafka.Disks(ctx, r.state)
	p.Add(view.Section{
		Live: "brokers", Note: "Cluster " + r.state.ClusterID,
		Facts: []view.Fact{view.NewFact(fmt.Sprint("Version of broker ", r.Node.ID), view.Text(buildinfo.Version()))},
		Table: view.Paged(r.Query, "brokers", "Broker, State, Address, Rack, Leads, Replicas, Records/s", r.state.Brokers, brokerRow),
	}, view.Section{
		Live: "disks", Title: "Disks", Problem: problem(err),
		Table: view.Paged(r.Query, "disks", "Broker, Directory, State, Logs, Free, Disk in use", dirs, diskRow),
	}, view.Act("elect", "Elect preferred leaders", "Each partition is led by its first replica again, if that is in sync."))
	return nil
}

func brokerDown(id int32) view.Cell {
	return view.Text("down").As(view.Bad).To("/partitions", "broker", fmt.Sprint(id))
}

func brokerRow(b cluster.Broker) view.Row {
	id := fmt.Sprint(b.NodeID)
	name, state := view.Text(fmt.Sprint("Broker ", b.NodeID)), brokerDown(b.NodeID)
	if !b.Down {
		name, state = name.To(brokerSettings.path(), "name", id), view.Text("up").As(view.Good)
	}
	return view.Row{
		name, state, view.Text(net.JoinHostPort(b.Host, fmt.Sprint(b.Port))), view.Text(text(b.Rack)),
		view.Count(b.Leads).To("/partitions", "leader", id),
		view.Count(b.Replicas).To("/partitions", "broker", id), rateCell(b.Rate, false),
	}
}

func diskRow(d cluster.Disk) view.Row {
	var size int64
	for _, t := range d.Topics {
		for _, p := range t.Partitions {
			size += p.Size
		}
	}
	state := view.Text("online").As(view.Good)
	if d.ErrorCode != 0 {
		state = view.Text("offline").As(view.Bad).To("/partitions", "broker", fmt.Sprint(d.Broker), "state", "offline-replica")
	} else if d.IsCordoned {
		state = view.Text("cordoned").As(view.Warn).To("/partitions", "broker", fmt.Sprint(d.Broker), "dir", d.Dir)
	}
	return view.Row{
		view.Text(d.Broker), view.Text(d.Dir).As(view.Code), state, view.Bytes(size),
		view.Bytes(d.UsableBytes), view.Bar(d.TotalBytes-d.UsableBytes, d.TotalBytes),
	}
}
