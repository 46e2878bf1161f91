package leave

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/admin/balance/run"
	"gregor/internal/base/words"
	"gregor/internal/config"
)

// Prepare returns what Execute would do, and changes nothing. If the cluster does not allow the
// task, the error is a *plan.Refusal.
func Prepare(ctx context.Context, client run.Client, t Task) (*Preview, error) {
	t, err := t.validated()
	if err != nil {
		return nil, err
	}
	p := &Preview{}
	p.Cluster, err = run.Look(ctx, client)
	if err != nil {
		return nil, err
	}
	if t.LogDir == "" {
		err = p.prepareNodes(ctx, client, t)
	} else {
		err = p.prepareDirectory(ctx, client, t)
	}
	if err == nil {
		err = p.prepareTrash(ctx, client, t)
	}
	if err != nil {
		return nil, err
	}
	return p, nil
}

func (p *Preview) prepareNodes(ctx context.Context, client run.Client, t Task) (err error) {
	p.members, err = awaitQuorum(ctx, client, t.Nodes, previewTiming)
	if err != nil {
		return err
	}
	for _, id := range t.Nodes {
		_, isMember := p.members.nodes[id]
		switch {
		case p.Cluster.Broker(id) != nil:
			p.goal.Empty = append(p.goal.Empty, id)
		case !isMember && !t.IfPresent && p.members.listsFenced():
			return p.members.unknown(id)
		}
	}
	staying := p.staying(t.Nodes)
	if len(staying) == 0 && len(p.goal.Empty) > 0 {
		return refuse("Without %s no running broker would take replicas. Start another one first.", named("node", t.Nodes))
	}
	err = checkCopies(ctx, client, p.Cluster, t.Nodes)
	if err != nil {
		return err
	}
	err = checkReassignments(ctx, client, p.Cluster, t.Nodes)
	if err != nil {
		return err
	}
	p.goal.Partial = !slices.ContainsFunc(p.Cluster.Brokers, func(b plan.Broker) bool { return !b.Down && slices.Contains(t.Nodes, b.ID) })
	err = p.makePlan()
	if err != nil {
		return err
	}
	p.addNodeSteps(t.Nodes)
	p.Notes = append(p.Notes, p.members.quorumNotes(t.Nodes)...)
	if len(p.goal.Empty) == 0 {
		return nil
	}
	// Read the defaults from one broker only, because they rarely differ. The notes are only
	// advice, so an error is ignored.
	s, err := readSettings(ctx, client(staying[0]), staying[0])
	if err == nil {
		p.Notes = append(p.Notes, defaultsNotes(p.Cluster, s, len(staying))...)
	}
	return nil
}

const stopsAfterMoves = "The command will stop after the moves. "

// makePlan plans the moves. If the leaving brokers or directory have failed, the plan may be
// partial, so that one unmovable topic does not block the repair of the other topics.
func (p *Preview) makePlan() (err error) {
	p.Plan, err = plan.Make(p.Cluster, p.goal)
	if err != nil || p.Plan.Withheld == "" {
		return err
	}
	if len(p.Plan.Moves) == 0 {
		return refuse("%s", p.Plan.Withheld)
	}
	p.Notes = append(p.Notes, stopsAfterMoves+p.Plan.Withheld)
	return nil
}

// unknown returns the refusal for a node id that the cluster does not know.
func (m *members) unknown(id int32) error {
	known := m.ids(func(n member) bool { return n.registered || n.votes })
	return refuse("Node %d is not part of the cluster: it has been removed already, or the id is wrong. The cluster has the %s.",
		id, named("node", known))
}

// isOpen reports whether a broker has a directory for new replicas.
func isOpen(b plan.Broker) bool {
	return len(b.Dirs) == 0 || slices.ContainsFunc(b.Dirs, func(d plan.Dir) bool { return !d.Cordoned && !d.Offline })
}

// staying returns the running brokers that are not being decommissioned and can accept new
// replicas.
func (p *Preview) staying(nodes []int32) (ids []int32) {
	for _, b := range p.Cluster.Brokers {
		if isOpen(b) && !b.Down && !slices.Contains(nodes, b.ID) {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

func (p *Preview) addStep(format string, args ...any) {
	p.Steps = append(p.Steps, fmt.Sprintf(format, args...))
}

func (p *Preview) addNodeSteps(nodes []int32) {
	m := p.members
	open := slices.DeleteFunc(slices.Clone(nodes), func(id int32) bool {
		b := p.Cluster.Broker(id)
		return !m.nodes[id].serves || b != nil && !isOpen(*b)
	})
	if len(open) > 0 && CanCordon(m.features) {
		p.addStep("Cordon %s against new replicas.", named("broker", open))
	} else if len(open) > 0 {
		p.Notes = append(p.Notes, fmt.Sprintf("This cluster cannot cordon a broker: %v. Create no topics or partitions on %s; "+
			"any that arrive are moved again.", ErrNoCordon, named("broker", open)))
	}
	for _, load := range p.Plan.Before {
		if load.Replicas > 0 && slices.Contains(nodes, load.Broker) {
			p.addStep("Move %s from broker %d to other brokers.", words.Count(load.Replicas, "replica"), load.Broker)
		}
	}
	leaving, _ := m.splitVoters(nodes)
	for _, id := range leaving {
		p.addStep("Remove node %d from the voters.", id)
	}
	for _, id := range nodes {
		n := m.nodes[id]
		switch {
		case n.serves || m.fetches(id) && !n.registered:
			p.addStep("You stop node %d. The same command then unregisters it.", id)
		case n.registered || n.votes:
			p.addStep("Unregister node %d, which is down.", id)
		}
	}
}

// defaultsNotes warns about default replication settings that exceed the number of remaining
// brokers.
func defaultsNotes(c *plan.Cluster, s settings, brokers int) (notes []string) {
	check := func(setting, effect string) {
		if needed, err := strconv.Atoi(s.value(setting)); err == nil && needed > brokers {
			notes = append(notes, fmt.Sprintf("%s is %d, more than the %s left: %s. Lower the setting, or add a broker.",
				setting, needed, words.Count(brokers, "broker"), effect))
		}
	}
	check("default.replication.factor", "no topic can be created with that default")
	for _, t := range config.CoordinatorTopics {
		if c.Topic(t.Name) == nil {
			check(t.ReplicasKey, fmt.Sprintf("%s cannot be created, so no %s can work", t.Name, t.Stores))
		}
	}
	check("min.insync.replicas", "no topic can have so many replicas in sync")
	return notes
}

func (p *Preview) prepareDirectory(ctx context.Context, client run.Client, t Task) (err error) {
	id := t.Nodes[0]
	p.members, err = awaitMembers(ctx, client, previewTiming)
	if err != nil {
		return err
	}
	b := p.Cluster.Broker(id)
	switch {
	case b == nil && p.members.nodes[id].votes:
		return refuse("Node %d is only a controller, so it has no log directories.", id)
	case b == nil:
		return p.members.unknown(id)
	case b.Down:
		return refuse("Broker %d is down, and only it knows which replicas are in %s. Start it, or decommission the whole broker.",
			id, t.LogDir)
	}
	var s settings
	err = previewTiming.retry(ctx, fmt.Sprintf("read the settings of broker %d", id), func() error {
		s, err = readSettings(ctx, client(id), id)
		return err
	})
	if err != nil {
		return err
	}
	p.dir, err = findDirectory(t, *b, s, p.members)
	if err != nil {
		return err
	}
	if p.dir != nil {
		p.goal.EmptyDirs = []plan.DirName{{Broker: id, Path: p.dir.path}}
		p.goal.Partial = p.dir.offline
	}
	err = p.makePlan()
	if err != nil {
		return err
	}
	p.addDirectorySteps(t, s)
	return nil
}

func (p *Preview) addDirectorySteps(t Task, s settings) {
	if p.dir == nil {
		if len(s.forgetting(t.LogDir)) > 0 {
			p.addStep("Remove the cordon of %s, which is no longer in log.dirs.", t.LogDir)
		}
		return
	}
	if CanCordon(p.members.features) {
		p.addStep("Cordon %s against new replicas.", p.dir.entry)
	} else {
		p.Notes = append(p.Notes, fmt.Sprintf(
			"This cluster cannot cordon a directory: %v. Create no topics or partitions until it has left log.dirs.", ErrNoCordon))
	}
	if len(p.Plan.Moves) > 0 {
		p.addStep("Move %s out of %s.", words.Count(len(p.Plan.Moves), "replica"), p.dir.entry)
	}
	p.addStep("You take it out of log.dirs, and restart broker %d.", p.dir.broker)
	if p.dir.hasMetadata {
		p.Notes = append(p.Notes,
			fmt.Sprintf("%s also has the metadata log of node %d. You copy that to another disk while the node is stopped.",
				p.dir.entry, p.dir.broker))
	}
}
