package collect

import (
	"gregor/internal/base/health"
	"gregor/internal/base/metrics"
)

// Problems adds a node's current health problems to a metrics page. It needs no running component,
// so it also works while the node is starting.
func Problems(page *metrics.Page, board *health.Board) {
	counts := page.Add("gregor_problems")
	ages := page.Add("gregor_problem_age_seconds")
	for _, t := range board.Summary() {
		kind := metrics.Label("kind", string(t.Kind))
		counts.Int(kind.With("severity", string(t.Severity)), int64(t.Count))
		for _, e := range t.Examples {
			ages.Int(kind.With("subject", e.Subject), e.AgeSeconds)
		}
	}
}
