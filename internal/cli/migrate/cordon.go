package migrate

import (
	"context"
	"fmt"

	"gregor/internal/admin/balance/leave"
	"gregor/internal/cli/tool"
)

// cordon keeps new partitions off the brokers being replaced, once their replacements are serving.
// If a broker cannot be cordoned, the migration continues, and moves any new partitions away later.
//
// It first uncordons the replacements. That matters in a rollback, where the replacements are the
// original brokers, which the forward migration has cordoned.
func (g *guide) cordon(ctx context.Context, c *cluster) {
	ready := true
	for _, r := range g.replace {
		m := c.node(r.new)
		if m.serves && !g.handled[m.ID] {
			g.note(m, leave.Uncordon(ctx, g.nodes.member(m), m.ID),
				"Broker %d may be cordoned", "If it is, run: "+leave.UncordonCommand(m.ID))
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
			fmt.Fprintf(g.io.Failures(), "Broker %d is cordoned, so it gets no new partitions. If you keep it after all: %s\n",
				m.ID, leave.UncordonCommand(m.ID))
		}
		g.note(m, err, "Broker %d cannot be cordoned",
			"Create no topics or partitions until it has stopped; any that it gets are moved again.")
	}
}

// note records the result of cordoning or uncordoning a broker, and prints advice if the request
// was refused. Transient errors are retried at the next poll.
func (g *guide) note(m *member, err error, what, advice string) {
	refused := leave.IsFinal(err)
	g.handled[m.ID] = err == nil || refused
	if refused {
		fmt.Fprintf(g.io.Failures(), what+" (%s). %s\n", m.ID, tool.Cell(err.Error()), advice)
	}
}

// forgetCordon deletes the cordon setting of a stopped broker. It keeps the broker's other dynamic
// settings, which a rollback needs.
func (g *guide) forgetCordon(ctx context.Context, c *cluster, id int32) {
	if !leave.CanCordon(c.features) {
		return
	}
	controller := g.nodes.at(c.node(c.leader).controllerAddress, g.nodes.controllerProps)
	if err := leave.ForgetCordon(ctx, controller, id); err != nil {
		fmt.Fprintf(g.io.Failures(), "  A later broker with id %d starts cordoned (%s). Then run: %s\n",
			id, tool.Cell(err.Error()), leave.UncordonCommand(id))
	}
}
