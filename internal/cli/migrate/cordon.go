package migrate

import (
	"context"
	"fmt"

	"gregor/internal/admin/balance/leave"
	"gregor/internal/cli/tool"
)

// cordon keeps new partitions away from the brokers that leave, once their successors serve. The successors are uncordoned,
// because in a rollback they are the brokers that an earlier run has cordoned. A broker that cannot be cordoned does not stop the
// migration: its new partitions are moved away again.
func (g *guide) cordon(ctx context.Context, c *cluster) {
	ready := true
	for _, r := range g.replace {
		m := c.node(r.new)
		if m.serves && !g.handled[m.ID] {
			g.note(m, leave.Uncordon(ctx, g.nodes.member(m), m.ID), "Broker %d may be cordoned", "If it is, run: "+leave.UncordonCommand(m.ID))
		}
		ready = ready && g.handled[m.ID]
	}
	for _, r := range g.replace {
		m := c.node(r.old)
		if !ready || !m.serves || g.handled[m.ID] {
			continue
		}
		err := leave.ErrNoCordon
		if leave.CanCordon(c.features) {
			err = leave.Cordon(ctx, g.nodes.member(m), m.ID)
		}
		if err == nil {
			fmt.Fprintf(g.io.Failures(), "Broker %d is cordoned, so it gets no new partitions. If you keep it after all: %s\n", m.ID, leave.UncordonCommand(m.ID))
		}
		g.note(m, err, "Broker %d cannot be cordoned", "Create no topics or partitions until it has stopped; any that it gets are moved again.")
	}
}

// note reports a refusal. After any other error the next look at the cluster tries again.
func (g *guide) note(m *member, err error, what, advice string) {
	refused := leave.IsFinal(err)
	g.handled[m.ID] = err == nil || refused
	if refused {
		fmt.Fprintf(g.io.Failures(), what+" (%s). %s\n", m.ID, tool.Cell(err.Error()), advice)
	}
}

// forgetCordon deletes the cordon of a broker that has stopped. Its other settings stay, for the way back.
func (g *guide) forgetCordon(ctx context.Context, c *cluster, id int32) {
	if !leave.CanCordon(c.features) {
		return
	}
	controller := g.nodes.at(c.node(c.leader).controllerAddress, g.nodes.controllerProps)
	if err := leave.ForgetCordon(ctx, controller, id); err != nil {
		fmt.Fprintf(g.io.Failures(), "  A later broker with id %d starts cordoned (%s). Then run: %s\n", id, tool.Cell(err.Error()), leave.UncordonCommand(id))
	}
}
