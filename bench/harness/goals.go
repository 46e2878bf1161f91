package harness

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// Goal is a bound for the ratio of a figure on two servers: a lower one if more is better.
type Goal struct {
	Text, Case, Figure string
	Server, Beside     string
	Ratio              float64
	EveryRound         bool // the worst round counts, not the medians
	Paired             bool // the median of the rounds' ratios counts
}

// ratio is NaN if one of the servers was not measured.
func (g Goal) ratio(o Outcome) float64 {
	a, b := o.Column(g.Server), o.Column(g.Beside)
	if a == nil || b == nil {
		return math.NaN()
	}
	switch {
	case g.Paired:
		return spread(g.rounds(o)).Median
	case !g.EveryRound:
		return a.Spread(g.Figure).Median / b.Spread(g.Figure).Median
	case MoreIsBetter(g.Figure):
		return spread(g.rounds(o)).Least
	}
	return spread(g.rounds(o)).Most
}

// rounds returns the ratio of each round.
func (g Goal) rounds(o Outcome) (ratios []float64) {
	a, b := o.Column(g.Server), o.Column(g.Beside)
	for i := range min(len(a.Runs), len(b.Runs)) {
		ratios = append(ratios, a.Runs[i][g.Figure]/b.Runs[i][g.Figure])
	}
	return ratios
}

// Goals writes a table of the goals whose cases were measured; nothing if there is none.
func Goals(goals []Goal, cases []Outcome) string {
	var b strings.Builder
	for _, g := range goals {
		i := slices.IndexFunc(cases, func(o Outcome) bool { return o.Name == g.Case })
		if i < 0 || math.IsNaN(g.ratio(cases[i])) {
			continue
		}
		if b.Len() == 0 {
			b.WriteString("| | divided by | goal | measured | met |\n|---|---|---|---:|---|\n")
		}
		got := g.ratio(cases[i])
		bound, met := "at most", got <= g.Ratio
		if MoreIsBetter(g.Figure) {
			bound, met = "at least", got >= g.Ratio
		}
		measured := fmt.Sprintf("%.3g", got)
		if g.Paired {
			least, most := medianRange(g.rounds(cases[i]))
			measured += fmt.Sprintf(" (%.2f to %.2f)", least, most)
		}
		fmt.Fprintf(&b, "| %s | %s | %s %g | %s | %s |\n", g.Text, g.Beside, bound, g.Ratio, measured, map[bool]string{true: "yes", false: "**no**"}[met])
	}
	return b.String()
}
