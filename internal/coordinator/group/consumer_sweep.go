package group

import (
	"context"
	"slices"
)

// When a topic is created, it must be matched against every subscription regex. Matching runs in
// background jobs, and starting a job costs far more than matching one name.
//
// So the first heartbeat that notices the new topic starts a sweep: a few jobs that update the
// regexes of all groups in this partition of __consumer_offsets. The heartbeats of other groups
// then need a job only if their matching topics have changed.
//
// A sweep is only an optimization. A regex that it skips is updated at its group's next heartbeat.

const (
	minSweepIntervalMs = 1000
	// minSweepSize is the number of subscription regexes below which no sweep is started.
	minSweepSize = 3
	sweepJobSize = 1000 // maximum number of expressions in one job

	// sweepSteps limits the work for one regex in a job that updates many regexes.
	sweepSteps     = shortJobSteps / 10
	stepsPerChange = 20 // cost of sorting and looking up one changed topic
)

// sweeper lists the subscription regexes of all groups in one partition of __consumer_offsets. When
// topics change, these regexes are all updated in one pass, called a sweep.
type sweeper struct {
	expressions []*expression
	running     bool
	// version is the value of Cluster.TopicsVersion when the last update of all regexes began.
	version     int64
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

// startSweep starts a background pass, if one is due, that matches changed topics against the
// subscription regexes of all groups in this __consumer_offsets partition.
func (m *Machine) startSweep() {
	s := &m.regexWork.sweeper
	if s.running || s.version == m.cluster.TopicsVersion || m.now < s.notBeforeMs || len(s.expressions) < minSweepSize {
		return
	}
	s.running = true
	s.version = m.cluster.TopicsVersion
	m.sweepFrom(0)
}

// sweepFrom starts a background job that matches changed topics against the next batch of
// subscription regexes, beginning at the given index. If no regexes remain, it marks the pass as
// finished.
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

// catchUp matches recently changed topics against the given regexes, in order, and returns the new
// state of each regex that it has processed.
//
// It processes at least one regex, and stops when it has used up its CPU budget, shortJobSteps. If
// a single regex needs more than sweepSteps, its state is returned unchanged.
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

// swept is the result of a background job that matches changed topics against several subscription
// regexes. It holds each regex's matching topics from before and after the job.
type swept struct {
	first       int
	expressions []*expression
	before      []matching
	// after holds each regex's matching topics after the job. It lacks the last regexes if the job
	// ran out of CPU budget.
	after []matching
}

func (s swept) apply(m *Machine) {
	for i, after := range s.after {
		if e := s.expressions[i]; e.matching == s.before[i] && !e.scanning {
			e.matching = after
		}
	}
	m.sweepFrom(s.first + len(s.after))
}
