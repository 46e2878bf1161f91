package harness

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
)

// Goal is a performance target: a metric (Figure), divided by a baseline, must reach Ratio. Ratio
// is a minimum if higher values are better, and otherwise a maximum. The baseline is one of these:
//   - Beside: the same metric on another server
//   - ByCase: the same metric in another case
//   - ByFigure: another metric
//
// If none of them is set, the metric itself is compared with Ratio.
type Goal struct {
	Text, Case, Figure string
	Server, Beside     string
	ByCase, ByFigure   string
	Ratio              float64
	EveryRound         bool // judge the goal by the worst round instead of the medians
	Paired             bool // compute the ratio in each round, and judge the goal by the median
}

// divisor names what the figure is divided by. It is empty if the goal bounds the figure itself.
func (g Goal) divisor() string { return cmp.Or(g.Beside, g.ByCase, g.ByFigure) }

// values returns, for each round, the goal's metric and the baseline by which it is divided.
func (g Goal) values(cases []Outcome) (figures, divisors []float64) {
	figures = valuesOf(cases, g.Case, g.Server, g.Figure)
	if g.divisor() == "" {
		return figures, slices.Repeat([]float64{1}, len(figures))
	}
	return figures, valuesOf(cases, cmp.Or(g.ByCase, g.Case), cmp.Or(g.Beside, g.Server), cmp.Or(g.ByFigure, g.Figure))
}

// valuesOf returns the values of one metric for a case and a server, one value for each round that
// measured it.
func valuesOf(cases []Outcome, name, server, figure string) []float64 {
	i := slices.IndexFunc(cases, func(o Outcome) bool { return o.Name == name })
	if i < 0 || cases[i].Column(server) == nil {
		return nil
	}
	return cases[i].Column(server).values(figure)
}

// ratio is NaN if the figure or its divisor was not measured.
func (g Goal) ratio(cases []Outcome) float64 {
	switch {
	case g.Paired:
		return spread(g.rounds(cases)).Median
	case !g.EveryRound:
		figures, divisors := g.values(cases)
		return spread(figures).Median / spread(divisors).Median
	case MoreIsBetter(g.Figure):
		return spread(g.rounds(cases)).Least
	}
	return spread(g.rounds(cases)).Most
}

// rounds returns the ratio of each round.
func (g Goal) rounds(cases []Outcome) (ratios []float64) {
	figures, divisors := g.values(cases)
	for i := range min(len(figures), len(divisors)) {
		ratios = append(ratios, figures[i]/divisors[i])
	}
	return ratios
}

// Goals writes a table of the goals whose cases were measured; nothing if there is none.
func Goals(goals []Goal, cases []Outcome) string {
	var b strings.Builder
	for _, g := range goals {
		got := g.ratio(cases)
		if math.IsNaN(got) {
			continue
		}
		if b.Len() == 0 {
			b.WriteString("| | divided by | goal | measured | met |\n|---|---|---|---:|---|\n")
		}
		bound, met := "at most", got <= g.Ratio
		if MoreIsBetter(g.Figure) {
			bound, met = "at least", got >= g.Ratio
		}
		measured := fmt.Sprintf("%.3g", got)
		if got >= 999.5 {
			measured = short(got)
		}
		if g.Paired {
			least, most := medianRange(g.rounds(cases))
			measured += fmt.Sprintf(" (%.2f to %.2f)", least, most)
		}
		fmt.Fprintf(&b, "| %s | %s | %s %g | %s | %s |\n",
			g.Text, g.divisor(), bound, g.Ratio, measured, map[bool]string{true: "yes", false: "**no**"}[met])
	}
	return b.String()
}
