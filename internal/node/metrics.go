package node

import (
	"context"

	"gregor/internal/metrics"
	"gregor/internal/metrics/collect"
	"gregor/internal/peer"
)

// openMetrics tells the collector where the parts of this node are.
func (n *Node) openMetrics(ctx context.Context) error {
	parts := collect.Parts{NodeID: n.id.nodeID, Controller: n.ctrl, MaxSeries: func() int { return n.live.Load().Int("metrics.max.series") }}
	if srv := n.ctlSrv.Load(); srv != nil && n.zoo == nil {
		parts.ControllerServer = (*srv).Server()
	}
	if n.roles.Broker {
		n.metricLinks = newLinks(func(ctx context.Context, id int32) (*peer.Conn, error) { return n.dialBroker(ctx, id, "metrics") })
		parts.Broker = &collect.Broker{
			Address: func() string { return n.Addr("") }, Server: n.brk.Server(), Replicas: n.repl, Dirs: n.dirs, Syncs: &n.syncs,
			Groups: n.group, Shares: n.shares.manager, Telemetry: n.brk.Telemetry(), Send: n.metricLinks.send,
		}
	}
	n.collector = collect.New(parts)
	return n.ctrl.AddPublisher(ctx, n.collector)
}

func (n *Node) scrape(ctx context.Context, page *metrics.Page) {
	if n.running.Load() {
		n.collector.Collect(ctx, page)
	}
}
