package doctor

import (
	"fmt"
	"slices"
	"strings"

	"gregor/internal/base/health"
)

// judgeProblems returns one finding for each kind of problem that any node reports.
func judgeProblems(f *facts) (found findings) {
	var kinds []health.Tally
	byKind := map[health.Kind]*affected{}
	add := func(node string, problems []health.Tally) {
		for _, t := range problems {
			// Skip a broker's report of an imbalance if the doctor has checked the balance itself.
			// The broker only counts partitions, while the doctor also considers their sizes.
			if t.Kind == health.Imbalance && f.balance != nil {
				continue
			}
			if byKind[t.Kind] == nil {
				byKind[t.Kind] = &affected{}
				kinds = append(kinds, t)
			}
			a := byKind[t.Kind]
			a.lines = append(a.lines, examplesOf(node, t)...)
			for _, e := range t.Examples {
				a.addSubject(f, t.Kind, e.Subject)
			}
		}
	}
	for _, b := range f.Brokers {
		add(b.String(), b.Problems)
	}
	for _, n := range f.Nodes {
		add(n.String(), n.Problems)
	}
	add("--command-config", f.OwnProblems)
	for _, t := range kinds {
		d := describeKind(t)
		found.addAbout(*byKind[t.Kind], statusOf(d.Severity), d.Summary, d.Advice)
	}
	return found
}

// describeKind returns this program's description of a kind of problem. For an unknown kind, it
// uses the summary that the node sent. It never takes advice text from a node, because users paste
// the commands in it into a shell.
func describeKind(t health.Tally) health.Description {
	known := health.Kinds()
	if i := slices.IndexFunc(known, func(d health.Description) bool { return d.Kind == t.Kind }); i >= 0 {
		return known[i]
	}
	return health.Description{
		Severity: t.Severity,
		Summary:  t.Summary,
		Advice:   "The node is newer than this program. Run the doctor of its version.",
	}
}

func statusOf(severity health.Severity) Status {
	switch severity {
	case health.Note:
		return StatusNote
	case health.Error:
		return StatusError
	}
	return StatusWarning
}

// examplesOf returns a line for each example of a problem, such as "broker 1, orders-0, for 3
// hours: offsets 5 to 9". It returns at least one line.
func examplesOf(node string, t health.Tally) []string {
	var lines []string
	for _, e := range t.Examples {
		parts := []string{node}
		if e.Subject != "" {
			parts = append(parts, e.Subject)
		}
		if e.AgeSeconds > 0 {
			parts = append(parts, "for "+roughly(float64(e.AgeSeconds)))
		}
		line := strings.Join(parts, ", ")
		if e.Detail != "" {
			line += ": " + e.Detail
		}
		lines = append(lines, line)
	}
	if len(lines) == 0 || t.Count > len(lines) {
		lines = append(lines, fmt.Sprintf("%s: %d in all", node, t.Count))
	}
	return lines
}
