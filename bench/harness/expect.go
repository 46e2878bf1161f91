package harness

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"slices"
)

// Expectation holds the expected ratios of a server's figures to the limit server's in the same
// run, by case and figure. On a shared machine, processor time is stable enough for this, but
// throughput is not.
type Expectation map[string]map[string]float64

// fallen is the threshold for a regression: a ratio may be up to a quarter worse than expected.
const fallen = 0.75

// ReadExpectation reads an Expectation from a file.
func ReadExpectation(path string) (e Expectation, err error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(b, &e); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return e, nil
}

// RatioToLimit returns the median of the per-round ratios to the limit server. The two runs of a
// round are close in time, and so comparable. A round without the figure counts as the worst,
// because a disk can stall for a whole short run.
func (o Outcome) RatioToLimit(server, figure string) (float64, error) {
	a, limit := o.Column(server), o.Column(LimitName)
	if a == nil || limit == nil || len(a.Runs) == 0 || len(a.Runs) != len(limit.Runs) {
		return 0, fmt.Errorf("%s: %s and %s were not measured in turn", o.Name, server, LimitName)
	}
	worst, measured := math.Inf(1), false
	if MoreIsBetter(figure) {
		worst = 0
	}
	ratios := make([]float64, len(a.Runs))
	for i := range ratios {
		if v, ok := a.Runs[i][figure]; ok && limit.Runs[i][figure] != 0 {
			ratios[i] = v / limit.Runs[i][figure]
			measured = true
		} else {
			ratios[i] = worst
		}
	}
	if !measured {
		return 0, fmt.Errorf("%s: %s has no figure %q", o.Name, server, figure)
	}
	return spread(ratios).Median, nil
}

// Check returns the cases that have regressed, in the order of outcomes. It reports each comparison
// to say.
func (e Expectation) Check(outcomes []Outcome, server string, say func(string)) (bad []string, err error) {
	for _, o := range outcomes {
		for _, figure := range sortedKeys(e[o.Name]) {
			want := e[o.Name][figure]
			got, err := o.RatioToLimit(server, figure)
			if err != nil {
				return nil, err
			}
			worse, verdict := got/want, "as it should be"
			if MoreIsBetter(figure) {
				worse = want / got
			}
			if worse > 1/fallen {
				verdict = "FALLEN by more than a quarter"
				if !slices.Contains(bad, o.Name) {
					bad = append(bad, o.Name)
				}
			}
			say(fmt.Sprintf("%-8s %-22s %.2f of the limit's, expected %.2f: %s", o.Name, figure, got, want, verdict))
		}
	}
	return bad, nil
}

func sortedKeys(m map[string]float64) []string {
	var keys []string
	for k := range m {
		keys = append(keys, k)
	}
	slices.Sort(keys)
	return keys
}
