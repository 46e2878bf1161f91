package harness

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// Line is a line of the table that compares a server with its peers: one figure of one case.
type Line struct {
	Text         string // describes the benchmark to readers who do not know its name
	Case, Figure string
	Unit         string
}

// Peer is a column of the table that compares a server with its peers.
type Peer struct{ Server, Title string }

// Ratios formats a Markdown table that compares a server with its peers. Each row shows the
// server's result, and its ratio to each peer's result. A ratio above 1 always means that the
// server is better, for both rates and times. Cases that were not measured are omitted.
func Ratios(lines []Line, cases []Outcome, server string, peers []Peer) string {
	var b strings.Builder
	fmt.Fprintf(&b, "| | %s |", server)
	for _, p := range peers {
		fmt.Fprintf(&b, " %s |", p.Title)
	}
	b.WriteString("\n|---|---:|" + strings.Repeat("---:|", len(peers)) + "\n")
	for _, l := range lines {
		i := slices.IndexFunc(cases, func(o Outcome) bool { return o.Name == l.Case })
		if i < 0 || cases[i].Column(server) == nil {
			continue
		}
		v := cases[i].Column(server).Spread(l.Figure).Median
		fmt.Fprintf(&b, "| %s | %s %s |", l.Text, short(v), l.Unit)
		for _, p := range peers {
			shown := ""
			if c := cases[i].Column(p.Server); c != nil {
				shown = better(l.Figure, v, c.Spread(l.Figure).Median)
			}
			fmt.Fprintf(&b, " %s |", shown)
		}
		b.WriteString("\n")
	}
	return b.String()
}

// SideBySide formats a Markdown table with the results of a server and of one peer, and their
// ratio. A ratio above 1 means that the server is better. Rows without a result for the server are
// omitted.
func SideBySide(lines []Line, cases []Outcome, server string, peer Peer) string {
	var b strings.Builder
	fmt.Fprintf(&b, "| | %s | %s | ratio |\n|---|---:|---:|---:|\n", server, peer.Title)
	for _, l := range lines {
		v := spread(valuesOf(cases, l.Case, server, l.Figure)).Median
		w := spread(valuesOf(cases, l.Case, peer.Server, l.Figure)).Median
		if !math.IsNaN(v) {
			fmt.Fprintf(&b, "| %s | %s | %s | %s |\n", l.Text, l.show(v), l.show(w), better(l.Figure, v, w))
		}
	}
	return b.String()
}

func (l Line) show(v float64) string {
	if math.IsNaN(v) {
		return ""
	}
	return short(v) + " " + l.Unit
}

// better is how many times better v is than w, or empty if one of them was not measured.
func better(figure string, v, w float64) string {
	if !MoreIsBetter(figure) {
		v, w = w, v
	}
	r := v / w
	switch {
	case math.IsNaN(r) || math.IsInf(r, 0):
		return ""
	case r < 1:
		return fmt.Sprintf("%.2f", r)
	}
	return short(r)
}

// short formats v with two significant digits if it is below 10 ("0.092", "1.1"). Larger values are
// rounded to an integer, with thousands separators ("24", "224,576").
func short(v float64) string {
	switch {
	case v < 1:
		return fmt.Sprintf("%.2g", v)
	case v < 9.95:
		return fmt.Sprintf("%.1f", v)
	}
	s := fmt.Sprintf("%.0f", v)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}
