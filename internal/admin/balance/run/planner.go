package run

import (
	"fmt"
	"slices"
	"time"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/protocol/ident"
)

const (
	// maxEvenPlans limits how many times a run plans to even out the load. A constantly changing
	// cluster is never quite even.
	maxEvenPlans = 5
	// maxPlans limits the total number of plans in a run.
	maxPlans = 25
	// maxElectionRounds limits the rounds of preferred leader elections at the end of a run.
	maxElectionRounds = 4
)

// planner makes the plans for one rebalancing, which may need several in a row. It remembers how
// the earlier moves ended, and decides from that what the next plan must achieve. It sends no
// requests.
type planner struct {
	goal    plan.Goal
	cluster *plan.Cluster // cluster is the input of the last plan.
	plans   int           // plans counts the plans that had new moves.
	// notes are the last full plan's messages for the user.
	notes []string
	// withheld is a message for the user about the moves that the last full plan ruled out because
	// of broker settings, such as a shorter retention on the target.
	withheld string

	moved map[ident.TopicPartition][]int32 // moved holds the assignments made by this run.
	// pinned holds the partitions that another tool or user has reassigned during this run.
	pinned map[ident.TopicPartition]bool
	failed map[string]failure // failed is indexed by move.key.
	// abandoned contains the partitions whose moves could neither complete nor be cancelled. The
	// values are the reasons.
	abandoned map[ident.TopicPartition]string
	// disturbed is set if a planned move was not executed. The next plan must then start from
	// scratch.
	disturbed bool
	// notBefore is the earliest time for the next plan.
	notBefore      time.Time
	electionRounds int
}

// failure says why a move could not be made, and since when.
type failure struct {
	since  time.Time
	reason string
}

func newPlanner(goal plan.Goal) *planner {
	return &planner{
		goal:      goal,
		moved:     map[ident.TopicPartition][]int32{},
		pinned:    map[ident.TopicPartition]bool{},
		failed:    map[string]failure{},
		abandoned: map[ident.TopicPartition]string{},
	}
}

// fail notes that a move of the plan was given up.
func (p *planner) fail(m *move, since time.Time, reason string) {
	p.disturbed = true
	if earlier, again := p.failed[m.key()]; again {
		since = earlier.since
	}
	p.failed[m.key()] = failure{since, reason}
}

// plan makes the next plan of a rebalancing. If the last plan was executed and nothing else has
// changed, it plans only mandatory moves, such as those that empty a broker.
//
// It does not even out the load again in that case. Partition sizes keep changing, so it would
// always find new moves, and copy more data than the user was told.
func (p *planner) plan(c *plan.Cluster) (*plan.Plan, error) {
	goal := p.goal
	whole := true
	if p.cluster != nil {
		reassigned, changed := differences(p.cluster, c, p.moved)
		for _, name := range reassigned {
			p.pinned[name] = true
		}
		goal = forExistingTopics(goal, c)
		whole = changed || p.disturbed
	}
	if whole && p.plans >= maxEvenPlans && asksForMoves(plan.Goal{Even: goal.Even, Relieve: goal.Relieve, Fill: goal.Fill}) {
		p.notes = []string{
			"The cluster has changed again and again during the run, so it may not be even. Run the command again when the cluster is stable.",
		}
		whole = false
	}
	if !whole {
		goal = demandedPart(goal)
	}
	p.cluster = c
	p.disturbed = false
	if !asksForMoves(goal) {
		loads := plan.Loads(c)
		return &plan.Plan{Before: loads, After: loads}, nil
	}
	next, err := plan.Make(withPinned(c, p.pinned, goal), goal)
	if err == nil && whole {
		p.notes = next.Notes
		p.withheld = next.Withheld
	}
	return next, err
}

// queue returns the moves of a plan, omitting moves that have been failing for longer than
// timeout. It returns an error if all moves are omitted. isNew reports whether any returned move
// has not been tried before.
func (p *planner) queue(next *plan.Plan, now time.Time, timeout time.Duration) (moves []*move, isNew bool, err error) {
	for _, planned := range next.Moves {
		m := newMove(planned, p.cluster)
		if len(m.to) != len(m.from) && len(m.to) != p.goal.ReplicationFactor {
			return nil, false, fmt.Errorf("the plan would change the number of replicas of %s from %d to %d",
				m.TopicPartition, len(m.from), len(m.to))
		}
		var earlier failure
		if len(p.failed) > 0 {
			earlier = p.failed[m.key()]
		}
		if earlier.reason != "" && now.Sub(earlier.since) >= timeout {
			err = fmt.Errorf("%w: %s cannot be moved, because %s", ErrStalled, m.TopicPartition, earlier.reason)
			continue
		}
		isNew = isNew || earlier.reason == ""
		moves = append(moves, m)
	}
	if len(moves) == 0 {
		return nil, false, err
	}
	if isNew {
		p.plans++
	}
	if p.plans > maxPlans {
		return nil, false, fmt.Errorf("%w: after %d plans there are still replicas to move, such as those of %s",
			ErrStalled, maxPlans, moves[0].TopicPartition)
	}
	p.disturbed = err != nil
	return moves, isNew, nil
}

// awaited returns the running moves that affect the goal, and must therefore finish first.
func (p *planner) awaited(underWay []*move) ([]*move, error) {
	var moves []*move
	for _, m := range underWay {
		if !dependsOn(p.goal, m.Topic, slices.Concat(m.from, m.to, m.betweenDirs)) {
			continue
		}
		if reason := p.abandoned[m.TopicPartition]; reason != "" {
			return nil, fmt.Errorf("%w: the move of %s cannot end, because %s", ErrStalled, m.TopicPartition, reason)
		}
		moves = append(moves, m)
	}
	return moves, nil
}
