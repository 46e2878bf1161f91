package harness

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"slices"
)

// Expectation holds the expected benchmark results, by case and figure. Each is a ratio to the
// result of the "limit" server, which shows in the same run what the hardware can do at best. On a
// shared machine, ratios of CPU time are stable enough to check, but ratios of throughput are not.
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

// RatioToLimit compares one figure of a server with that of the "limit" server, which shows what
// the hardware can do at best.
//
// The two servers ran alternately, so the runs of each pair are close in time and comparable. The
// result is the median of the ratios of all pairs. A run may lack the figure, because a disk can
// stall for the whole of a short run. Such a pair gets the worst possible ratio.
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

// Check returns the names of the benchmark cases that have regressed, in their original order. It
// passes one line about each comparison to the say callback.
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
