package group

import (
	"context"
	"iter"
	"slices"

	"gregor/internal/base/pattern"
)

// The functions of this file match regular expressions against topics. They run in jobs, outside
// the event loop, so they must not modify shared data.

// Subscription regexes are matched against topic names in background jobs. The CPU cost of a job is
// counted in steps, as defined by package pattern. A job that reaches its step limit finishes the
// current topic name, and then ends.
const (
	shortJobSteps = 150_000 // enough for 10,000 topics and a usual expression
	longJobSteps  = 2_000_000

	// stepsPerJobCost converts regex matching steps to the unit of coordinator.Job.Cost.
	stepsPerJobCost = 4
	stepsPerTopic   = 3  // cost of iterating to the next topic
	stepsPerACL     = 25 // cost of checking whether a client may describe a topic
)

// matching records which topics a regular expression matches, regardless of permissions. It is
// passed by value: a job receives a matching, and returns an updated copy.
type matching struct {
	regex    string
	accepted bool             // the expression has passed validation, or the group already stores it
	program  *pattern.Program // nil if not compiled yet, or too large to cache

	found *topicList // the matching topics; the pointer changes only when the names change
	// version is the Cluster.TopicsVersion at which the matching topics were computed, or 0 if they
	// never were.
	version int64
	// scan is the progress of matching the regex against a newer list of topics, or nil.
	scan *scan
}

// topicList is an immutable, sorted list of topic names.
type topicList struct{ names []string }

// scan is one pass that matches a regex against the topic names in a metadata snapshot, in sorted
// order. Topics that change during the pass are handled by the next one.
type scan struct {
	topics  Topics
	version int64
	all     bool // whether to scan all topics of the cluster
	// changed lists the topic names to match, sorted. It is ignored if all topics are scanned.
	changed []string

	next    string   // the name at which the scan resumes
	matches []string // the matching names found so far
}

// advance matches the regex against more topic names, up to a CPU budget, and returns the new
// state. If long is true, the budget is large. Otherwise it is small, and advance does nothing if
// compiling the regex would exceed it.
//
// It returns an error if a new regex is invalid or too costly. A regex that was accepted earlier
// never causes an error.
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
			// The expression was stored by Apache Kafka, and uses syntax that Go does not support.
			// The group keeps the topics that Kafka matched.
			x.version = cluster.TopicsVersion
			return x, nil
		case err != nil:
			return x, err
		case !long && parsed.CompileSteps() > limit:
			return x, nil
		}
		program = parsed.Compile()
		x.accepted = true
		if isCacheable(program, x.regex) {
			x.program = program
		} else if long {
			// The compiled regex is too large to cache, so each job must compile it again. Let the
			// job spend at least as much work on matching as on compiling.
			limit = max(limit, parseSteps+parsed.CompileSteps())
		}
	}
	s := x.nextScan(cluster)
	if !s.run(ctx, program.Matcher(), limit) {
		x.scan = &s
		return x, nil
	}
	return x.finish(&s), nil
}

// finish returns a copy of x with an updated list of the topics that match the regex. The scan s
// must have checked all of its topic names.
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

// isCacheable reports whether a compiled program is small enough to cache, relative to the
// length of the expression. Only counted repetitions such as a{1000} make a program much larger
// than its text.
func isCacheable(program *pattern.Program, regex string) bool {
	return program.Size() <= 1000+2*len(regex)
}

// nextScan returns a copy of the unfinished scan, if there is one. Otherwise it returns a new scan
// of the topics that may have changed since x.version.
func (x matching) nextScan(cluster *Cluster) scan {
	if x.scan != nil {
		s := *x.scan
		s.matches = slices.Clip(s.matches)
		return s
	}
	changed, known := cluster.Changes.Since(x.version)
	return scan{topics: cluster.Topics, version: cluster.TopicsVersion, all: !known, changed: sortedSet(slices.Clone(changed))}
}

// run matches topic names until the work exceeds the given number of steps. It reports whether the
// scan is finished.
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

// result merges the matches of a finished scan into the previous list of matching topics. If
// nothing has changed, it returns the same pointer.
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

// regexView caches one member's permissions for the topics that its regular expression matches. It
// is immutable.
type regexView struct {
	regex     string
	access    access
	checkedMs int64 // when all topics were last checked
	// checked lists the topics for which the member's permission has been checked.
	checked *topicList
	hidden  []string // the sorted topics that the member may not describe
}

// access contains the inputs of a permission check. Cached permissions are invalid once any input
// changes.
type access struct {
	principal, host string
	// version is the value of Cluster.AccessVersion, which changes whenever ACLs change.
	version int64
}

// with returns a copy of v that records which of the listed topics the client may describe. It
// calls sees(topic) to check the ACLs of each new topic.
//
// In a short job (long == false), it returns ok == false if there are too many topics to check.
func (v regexView) with(list *topicList, sees func(string) bool, long bool) (next *regexView, ok bool) {
	if sees != nil && v.checked != list {
		added := namesWithout(list.names, v.checked.names)
		if !long && len(added)*stepsPerACL > shortJobSteps {
			return nil, false
		}
		denied := slices.DeleteFunc(slices.Clone(added), sees)
		v.hidden = unitedNames(commonNames(v.hidden, list.names), denied)
	}
	v.checked = list
	return &v, true
}

// namesWithout returns the names of a that are not in b. Like commonNames and unitedNames, it takes
// and returns sorted sets, and the result may share memory with a.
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

// selectNames returns the names of a that are in b if inB is true, and the other names of a
// otherwise. It uses binary search, so a long b costs little.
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
