package run

import (
	"context"
	"fmt"
	"time"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/base/words"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
)

// makeFirstPlan surveys the cluster, makes a plan, and checks that the user has the permissions to
// execute it.
func (r *runner) makeFirstPlan(ctx context.Context) error {
	s, err := r.client.surveyWithRetries(ctx)
	if err != nil {
		return err
	}
	next, err := r.plan(s)
	if err != nil {
		return err
	}
	if r.o.Planned != nil {
		r.o.Planned(r.result.Cluster, next)
	}
	if !r.hasWork() {
		r.noteWhatStays()
		return nil
	}
	r.sayWarnings(next)
	return request.Retry(ctx, retryTimeout, func() error { return Check(ctx, r.client, next, r.o) })
}

func (r *runner) sayWarnings(next *plan.Plan) {
	for _, sentence := range Warnings(r.result.Cluster, next) {
		r.sayOnce("%s", sentence)
	}
}

// plan makes a plan from a survey, and queues its moves.
func (r *runner) plan(s *survey) (*plan.Plan, error) {
	r.result.Cluster = s.cluster()
	r.up = brokersUp(s.metadata)
	clear(r.downSince)
	next, err := r.planner.plan(r.result.Cluster)
	if err != nil {
		return nil, err
	}
	now := time.Now()
	queue, isNew, err := r.planner.queue(next, now, r.o.WaitTimeout)
	if err != nil {
		return nil, err
	}
	r.queue = queue
	if len(queue) > 0 {
		if !isNew {
			r.planner.notBefore = now.Add(5 * r.o.Interval)
		}
		return next, nil
	}
	r.awaited, err = r.planner.awaited(movesUnderWay(s.reassignments, s.disks))
	return next, err
}

func (r *runner) hasWork() bool {
	ready, _ := electionsDue(r.result.Cluster, r.planner.goal, r.planner.moved)
	return len(r.queue)+len(r.awaited)+len(ready) > 0
}

// conclude runs when no moves are left. It surveys the whole cluster, and then plans further moves,
// elects preferred leaders, or reports that the run is done.
func (r *runner) conclude(ctx context.Context) (done bool, err error) {
	if r.stop != nil || r.unfinished != nil {
		return true, nil
	}
	if time.Now().Before(r.planner.notBefore) {
		r.waiting = "the cluster to allow the remaining moves"
		return false, nil
	}
	// Write a dummy setting, and wait until the broker shows it. The broker's metadata then also
	// shows all completed moves. Otherwise the next plan could repeat those moves.
	err = r.marker.write(ctx)
	if err != nil {
		return false, err
	}
	s, err := r.client.survey(ctx)
	if err != nil {
		return false, err
	}
	plans := r.planner.plans
	next, err := r.plan(s)
	if err != nil {
		return false, err
	}
	if r.planner.plans > plans {
		r.say("The cluster has changed, so there is a new plan. Partitions to move: %d.", len(r.queue))
		if r.o.Planned != nil {
			r.o.Planned(r.result.Cluster, next)
		}
		r.sayWarnings(next)
		return false, Check(ctx, r.client, next, r.o)
	}
	if len(r.queue)+len(r.awaited) > 0 {
		return false, nil
	}

	ready, _ := electionsDue(r.result.Cluster, r.planner.goal, r.planner.moved)
	if len(ready) == 0 || r.planner.electionRounds == maxElectionRounds || !r.isAllowed() {
		r.noteWhatStays()
		return true, nil
	}
	elected, err := r.client.elect(ctx, ready)
	r.result.Elections += elected
	if err != nil {
		return false, err
	}
	r.planner.electionRounds++
	if elected < len(ready) {
		r.planner.notBefore = time.Now().Add(r.o.Interval)
	}
	return false, nil
}

func (r *runner) noteWhatStays() {
	r.result.Withheld = r.planner.withheld
	for _, sentence := range r.planner.notes {
		r.note("%s", sentence)
	}
	ready, waiting := electionsDue(r.result.Cluster, r.planner.goal, r.planner.moved)
	lacking := append(waiting, ready...)
	if len(lacking) > 0 {
		r.note("The preferred leader of %s cannot lead yet. Run the command again when it is in sync. "+
			"If it already is, ask gregor doctor whether one of its listeners is blocked.", someOf(lacking))
	}
}

// someOf abbreviates a list of partitions, as in "orders-0 and 5 more partitions".
func someOf(partitions []ident.TopicPartition) string {
	if len(partitions) <= 2 {
		return words.Enumerate(partitions)
	}
	return fmt.Sprintf("%s and %d more partitions", partitions[0], len(partitions)-1)
}

func partitionsOf(moves []*move) []ident.TopicPartition {
	partitions := make([]ident.TopicPartition, len(moves))
	for i, m := range moves {
		partitions[i] = m.TopicPartition
	}
	return partitions
}
