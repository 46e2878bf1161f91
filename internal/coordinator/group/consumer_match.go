package group

import (
	"context"
	"iter"
	"slices"

	"gregor/internal/base/pattern"
)

// This file has what the jobs of regular expressions compute. Nothing here runs in the event loop, or changes its arguments.

// The limits of one job, in the steps of package pattern. A job ends after the name with which it reaches its limit.
const (
	shortJobSteps = 150_000 // enough for 10,000 topics and a usual expression
	longJobSteps  = 2_000_000

	stepsPerJobCost = 4  // a unit of coordinator.Job.Cost
	stepsPerTopic   = 3  // to get its name
	stepsPerACL     = 25 // to decide whether a client may describe a topic
)

// matching says which topics a regular expression matches, whoever may describe them. It is a value: a job gets one, and returns the next.
type matching struct {
	regex    string
	accepted bool             // the expression is within the limits, or the group has it already
	program  *pattern.Program // nil: not compiled yet, or too large to keep

	found   *topicList // the same pointer for as long as the names are the same
	version int64      // the TopicsVersion of found; 0: none, found is what the group had stored
	scan    *scan      // the unfinished scan of a newer version, or nil
}

// topicList has sorted names.
type topicList struct{ names []string }

// scan matches the topics of one version of the cluster, in the order of their names. Topics that change meanwhile have a higher
// version, so the next scan finds them.
type scan struct {
	topics  Topics
	version int64
	all     bool     // it looks at all topics
	changed []string // otherwise at these; sorted

	next    string   // the names before it are done
	matches []string // among those
}

// advance matches for one job. A short job does nothing if the expression is too large for it to compile. The error refuses an
// expression that is not accepted yet.
func (x matching) advance(ctx context.Context, cluster *Cluster, long bool) (matching, error) {
	limit := shortJobSteps
	if long {
		limit = longJobSteps
	}
	program := x.program
	if program == nil {
		parseSteps := pattern.ParseSteps(x.regex)
		if !long && parseSteps > limit {
			return x, nil
		}
		parsed, err := x.parse()
		switch {
		case err != nil && x.accepted:
			// Apache Kafka has accepted syntax that Go does not have. The group keeps the topics that Kafka has found.
			x.version = cluster.TopicsVersion
			return x, nil
		case err != nil:
			return x, err
		case !long && parsed.CompileSteps() > limit:
			return x, nil
		}
		program = parsed.Compile()
		x.accepted = true
		if isWorthKeeping(program, x.regex) {
			x.program = program
		} else if long {
			limit = max(limit, parseSteps+parsed.CompileSteps()) // the next job compiles again, so this one matches at least as long
		}
	}
	s := x.nextScan(cluster)
	if !s.run(ctx, program.Matcher(), limit) {
		x.scan = &s
		return x, nil
	}
	return x.finish(&s), nil
}

// finish takes over the result of a finished scan.
func (x matching) finish(s *scan) matching {
	x.found = s.result(x.found)
	x.version = s.version
	x.scan = nil
	return x
}

func (x matching) parse() (*pattern.Expression, error) {
	if x.accepted {
		return pattern.ParseStored(x.regex)
	}
	return pattern.Parse(x.regex)
}

// isWorthKeeping keeps the memory of an expression in proportion to its text. Only counted repetitions make a program much larger.
func isWorthKeeping(program *pattern.Program, regex string) bool {
	return program.Size() <= 1000+2*len(regex)
}

// nextScan returns a copy of the unfinished scan, or else a new one.
func (x matching) nextScan(cluster *Cluster) scan {
	if x.scan != nil {
		s := *x.scan
		s.matches = slices.Clip(s.matches)
		return s
	}
	changed, known := cluster.Changes.Since(x.version)
	return scan{topics: cluster.Topics, version: cluster.TopicsVersion, all: !known, changed: sortedSet(slices.Clone(changed))}
}

// run matches names until it has taken limit steps. It reports whether the scan is finished.
func (s *scan) run(ctx context.Context, matcher *pattern.Matcher, limit int) bool {
	done := 0
	for name := range s.remaining() {
		if done > 0 && matcher.Steps()+done*stepsPerTopic > limit || ctx.Err() != nil {
			s.next = name
			return false
		}
		if matcher.Matches(name) {
			s.matches = append(s.matches, name)
		}
		done++
	}
	return true
}

// remaining returns the names of the existing topics that the scan must still look at.
func (s *scan) remaining() iter.Seq[string] {
	return func(yield func(string) bool) {
		if s.all {
			for t := range s.topics.TopicsFrom(s.next) {
				if !yield(t.Name) {
					return
				}
			}
			return
		}
		first, _ := slices.BinarySearch(s.changed, s.next)
		for _, name := range s.changed[first:] {
			if s.topics.Topic(name) != nil && !yield(name) {
				return
			}
		}
	}
}

// result returns the matching topics after a finished scan. It returns before itself if they are the same.
func (s *scan) result(before *topicList) *topicList {
	replaced := before.names
	if !s.all {
		replaced = commonNames(s.changed, before.names)
	}
	if slices.Equal(replaced, s.matches) {
		return before
	}
	return &topicList{unitedNames(namesWithout(before.names, replaced), s.matches)}
}

// regexView says which topics of its regular expression a member may not describe. It is immutable.
type regexView struct {
	regex     string
	access    access
	checkedMs int64 // when all topics were last checked
	of        *topicList
	hidden    []string // sorted
}

// access has all that permissions depend on.
type access struct {
	principal, host string
	version         int64 // Cluster.AccessVersion
}

// with returns the view of another list. It asks only about names that are new. ok is false if those are too many for a short job.
func (v regexView) with(list *topicList, sees func(string) bool, long bool) (next *regexView, ok bool) {
	if sees != nil && v.of != list {
		added := namesWithout(list.names, v.of.names)
		if !long && len(added)*stepsPerACL > shortJobSteps {
			return nil, false
		}
		denied := slices.DeleteFunc(slices.Clone(added), sees)
		v.hidden = unitedNames(commonNames(v.hidden, list.names), denied)
	}
	v.of = list
	return &v, true
}

// namesWithout, commonNames and unitedNames take sorted sets and return one, which may share the memory of a.
func namesWithout(a, b []string) []string {
	if len(b) == 0 {
		return a
	}
	return selectNames(a, b, false)
}

func commonNames(a, b []string) []string { return selectNames(a, b, true) }

func unitedNames(a, b []string) []string {
	if len(b) == 0 {
		return a
	}
	return sortedSet(slices.Concat(a, b))
}

// selectNames returns the names of a that are in b, or those that are not. A short a takes little time, however long b is.
func selectNames(a, b []string, inB bool) (selected []string) {
	for _, name := range a {
		if len(b) > 0 && b[0] < name {
			skipped, _ := slices.BinarySearch(b, name)
			b = b[skipped:]
		}
		found := len(b) > 0 && b[0] == name
		if found {
			b = b[1:]
		}
		if found == inB {
			selected = append(selected, name)
		}
	}
	return selected
}
