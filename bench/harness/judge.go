package harness

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// Judge formats a Markdown table with the medians of a server and of its peers, the ratios and the
// goals. A ratio above 1 means that the server is better. Judge also returns a sentence for each
// goal that the server misses by more than the factor tolerance.
func Judge(rows []Row, cases []Outcome, server string, peers []Peer, tolerance float64) (table string, missed []string) {
	var b strings.Builder
	fmt.Fprintf(&b, "| | %s |", server)
	for _, p := range peers {
		fmt.Fprintf(&b, " %s | ratio |", p.Title)
	}
	b.WriteString(" goal |\n|---|---:|" + strings.Repeat("---:|---:|", len(peers)) + "---|\n")
	for _, r := range rows {
		median := func(server string) float64 { return spread(valuesOf(cases, r.Case, server, r.Figure)).Median }
		v := median(server)
		line := fmt.Sprintf("| %s | %s |", r.Text, r.precise(v))
		measured := !math.IsNaN(v)
		for _, p := range peers {
			w := median(p.Server)
			line += fmt.Sprintf(" %s | %s |", r.precise(w), better(r.Figure, v, w))
			measured = measured || !math.IsNaN(w)
		}
		goal, misses := r.goal(v, median(ApacheName), tolerance)
		if misses {
			missed = append(missed, fmt.Sprintf("%s: %s is %s, and the goal is %s", r.Case, r.Text, r.precise(v), goal))
			goal += ": **missed**"
		}
		if measured {
			fmt.Fprintf(&b, "%s %s |\n", line, goal)
		}
	}
	return b.String(), missed
}

// goal describes the row's goal, and reports whether v misses it. A figure that was not measured is
// NaN, and misses no goal.
func (r Row) goal(v, apache, tolerance float64) (text string, missed bool) {
	more := MoreIsBetter(r.Figure)
	switch {
	case r.Bound != nil && more:
		return fmt.Sprint("at least ", *r.Bound), v*tolerance < *r.Bound
	case r.Bound != nil:
		return fmt.Sprint("at most ", *r.Bound), v > *r.Bound*tolerance
	case r.Ratio == 0:
		return "", false
	case more:
		return fmt.Sprint("ratio at least ", r.Ratio), v*tolerance < apache*r.Ratio
	}
	return fmt.Sprint("ratio at least ", r.Ratio), v*r.Ratio > apache*tolerance
}

// precise formats a value with three digits, because 1.1 and 1.2 round trips differ for a goal.
func (r Row) precise(v float64) string {
	switch {
	case math.IsNaN(v):
		return ""
	case v >= 99.95:
		return strings.TrimSpace(r.show(v))
	}
	return strings.TrimSpace(strconv.FormatFloat(v, 'g', 3, 64) + " " + r.Unit)
}
