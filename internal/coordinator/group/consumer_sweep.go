package group

import (
	"context"
	"slices"
)

// When a topic is created, every regular expression becomes stale, and starting a job costs far
// more than matching one name. So the first heartbeat that finds its expression stale also starts a
// sweep, which updates all expressions of the shard in a few jobs. The heartbeats of other groups
// then need a job only if their matching topics have changed. A sweep is only an optimization: an
// expression that it skips is updated at its next heartbeat.

const (
	minSweepIntervalMs = 1000
	minSweepSize       = 3    // a shard with fewer expressions does not sweep
	sweepJobSize       = 1000 // maximum number of expressions in one job

	sweepSteps     = shortJobSteps / 10 // maximum number of steps for one expression
	stepsPerChange = 20                 // cost of sorting and looking up one changed topic
)

// sweeper lists the expressions of all groups of a shard, and tracks the progress of sweeps.
type sweeper struct {
	expressions []*expression
	running     bool
	version     int64 // the TopicsVersion at which the last sweep began
	notBeforeMs int64
}

func (s *sweeper) add(e *expression) {
	e.index = len(s.expressions)
	s.expressions = append(s.expressions, e)
}

func (s *sweeper) remove(e *expression) {
	last := len(s.expressions) - 1
	s.expressions[last].index = e.index
	s.expressions[e.index] = s.expressions[last]
	s.expressions = slices.Delete(s.expressions, last, last+1)
}

// startSweep starts to match changed topics against all regular expressions of the shard, if such a
// sweep is due.
func (m *Machine) startSweep() {
	s := &m.regexWork.sweeper
	if s.running || s.version == m.cluster.TopicsVersion || m.now < s.notBeforeMs || len(s.expressions) < minSweepSize {
		return
	}
	s.running = true
	s.version = m.cluster.TopicsVersion
	m.sweepFrom(0)
}

// sweepFrom starts a job for the expressions from index first on. It ends the sweep if no
// expressions remain.
func (m *Machine) sweepFrom(first int) {
	s := &m.regexWork.sweeper
	if first >= len(s.expressions) {
		s.running = false
		s.notBeforeMs = m.now + minSweepIntervalMs
		return
	}
	expressions := slices.Clone(s.expressions[first:min(first+sweepJobSize, len(s.expressions))])
	before := convert(expressions, func(e *expression) matching { return e.matching })
	cluster := *m.cluster
	m.startJob(shortJobSteps/stepsPerJobCost, func(ctx context.Context) outcome {
		return swept{first: first, expressions: expressions, before: before, after: catchUp(ctx, before, &cluster)}
	})
}

// catchUp matches recently changed topics against the given expressions, in order, until the budget
// of a short job is used up. It returns the new state of the expressions that it has reached, at
// least one. An expression that needs more than sweepSteps is returned unchanged.
func catchUp(ctx context.Context, all []matching, cluster *Cluster) (after []matching) {
	steps := 0
	for _, x := range all {
		if steps > shortJobSteps {
			break
		}
		changed, known := cluster.Changes.Since(x.version)
		if known && len(changed) > 0 && x.program != nil && x.scan == nil {
			s := x.nextScan(cluster)
			matcher := x.program.Matcher()
			if s.run(ctx, matcher, sweepSteps) {
				x = x.finish(&s)
			}
			steps += matcher.Steps() + len(changed)*stepsPerChange
		}
		after = append(after, x)
	}
	return after
}

// swept is the result of a job that sweepFrom has started: the matches of some regular expressions
// before and after catchUp.
type swept struct {
	first       int
	expressions []*expression
	before      []matching
	after       []matching // the updated matchings; may be shorter than before
}

func (s swept) apply(m *Machine) {
	for i, after := range s.after {
		if e := s.expressions[i]; e.matching == s.before[i] && !e.scanning {
			e.matching = after
		}
	}
	m.sweepFrom(s.first + len(s.after))
}
