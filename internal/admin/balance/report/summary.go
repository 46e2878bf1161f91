package report

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/admin/balance/run"
	"gregor/internal/base/words"
)

// Summary describes what a plan does, and how long it will take. The throttle is in bytes per
// second, and 0 means unlimited. Summary returns nil for a plan without moves.
func Summary(p *plan.Plan, throttle int64) []string {
	if len(p.Moves) == 0 {
		return nil
	}
	newLeaders := 0
	removed := 0
	for _, m := range p.Moves {
		if m.From[0].Broker != m.To[0].Broker {
			newLeaders++
		}
		removed += max(0, len(m.From)-len(m.To))
	}
	parts := []string{"copies nothing"}
	if p.Copies > 0 {
		parts[0] = fmt.Sprintf("copies %s (%s)", words.Count(p.Copies, "replica"), words.Size(p.Bytes))
	}
	if removed > 0 {
		parts = append(parts, "deletes "+words.Count(removed, "replica"))
	}
	if newLeaders > 0 {
		parts = append(parts, "changes the preferred leader of "+words.Count(newLeaders, "partition"))
	}
	sentences := []string{"The plan " + words.Enumerate(parts) + "."}
	switch {
	case p.Bytes > 0 && throttle > 0:
		sentences = append(sentences, fmt.Sprintf("With a throttle of %s for each broker, copying takes about %s.",
			Rate(throttle), Time(copyTime(p, throttle))))
	case p.Bytes > 0:
		sentences = append(sentences, "Without a throttle, copying may slow down the clients.")
	}
	return sentences
}

// copyTime estimates the duration of a plan from the traffic of its busiest broker. It assumes that
// new replicas copy from the preferred leader.
func copyTime(p *plan.Plan, throttle int64) time.Duration {
	sent := map[int32]int64{}
	received := map[int32]int64{}
	betweenDirs := map[int32]int64{}
	var most int64
	for _, m := range p.Moves {
		for _, to := range m.To {
			switch {
			case !hasBroker(m.From, to.Broker):
				sent[m.From[0].Broker] += m.Bytes
				received[to.Broker] += m.Bytes
			case changesDir(to, m.From):
				betweenDirs[to.Broker] += m.Bytes
			}
			most = max(most, sent[m.From[0].Broker], received[to.Broker], betweenDirs[to.Broker])
		}
	}
	const longestSeconds = math.MaxInt64 / int64(time.Second)
	return time.Duration(min(most/throttle+1, longestSeconds)) * time.Second
}

// Pending counts the reassignments and leader elections that are outstanding in addition to a
// plan's own moves.
type Pending struct {
	Moving    int // partitions that are being moved already
	Elections int // other partitions whose preferred leader is in sync, but does not lead
}

// PendingIn counts the moves in progress in c, and the elections that goal g would trigger.
func PendingIn(c *plan.Cluster, g plan.Goal) Pending {
	var pending Pending
	for _, t := range c.Topics {
		chosen := len(g.Topics) == 0 || slices.Contains(g.Topics, t.Name)
		for _, p := range t.Partitions {
			switch {
			case p.Moving:
				pending.Moving++
			case len(p.Replicas) > 0 && t.Differences.Between(p.Leader, p.Replicas[0].Broker) != nil:
			case g.Even && chosen && len(p.Replicas) > 0 && p.Replicas[0].InSync && p.Leader != p.Replicas[0].Broker:
				pending.Elections++
			}
		}
	}
	return pending
}

// Sentences describes the pending work, or returns nil if there is none.
func (p Pending) Sentences() []string {
	var sentences []string
	if p.Moving > 0 {
		sentences = append(sentences, fmt.Sprintf("The figures count the running moves of %s as done.", words.Count(p.Moving, "partition")))
	}
	if p.Elections > 0 {
		sentences = append(sentences,
			fmt.Sprintf("An election gives %s back to the preferred leader.", words.Count(p.Elections, "partition")))
	}
	return sentences
}

// NothingToMove returns the message for a plan without moves. If p.Notes says that something stays
// uneven, the message does not claim that the goal is reached.
func NothingToMove(p *plan.Plan, g plan.Goal) string {
	switch {
	case len(p.Notes) > 0:
	case g.ReplicationFactor > 0:
		return fmt.Sprintf("Nothing to move: each partition of %s has %s.",
			words.Enumerate(g.Topics), words.Count(g.ReplicationFactor, "replica"))
	case g.Even && len(g.Topics) == 0:
		return "Nothing to move: the cluster is balanced."
	}
	return "Nothing to move."
}

// Done returns a sentence that sums up r, such as "Changed 3 partitions." It returns "" if nothing
// was done.
func Done(r run.Result) string {
	var parts []string
	if r.Moves > 0 {
		parts = append(parts, "changed "+words.Count(r.Moves, "partition"))
	}
	if r.Copies > 0 {
		parts = append(parts, fmt.Sprintf("copied %s (%s)", words.Count(r.Copies, "replica"), words.Size(r.Bytes)))
	}
	if r.Elections > 0 {
		parts = append(parts, "elected "+words.Count(r.Elections, "preferred leader"))
	}
	if r.Cancelled > 0 {
		parts = append(parts, "cancelled "+words.Count(r.Cancelled, "move"))
	}
	if parts == nil {
		return ""
	}
	text := words.Enumerate(parts)
	return strings.ToUpper(text[:1]) + text[1:] + "."
}

// Percent returns the progress of a run. It returns 100 only when all moves are done.
func Percent(p run.Progress) int {
	switch {
	case p.MovesDone >= p.Moves:
		return 100
	case p.Bytes > 0:
		return min(99, int(100*float64(p.BytesDone)/float64(p.Bytes)))
	}
	return 100 * p.MovesDone / p.Moves
}
