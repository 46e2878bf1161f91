package tiered

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"testing"
	"text/tabwriter"

	"gregor/test/kit"
)

var (
	rounds     = flag.Int("rounds", 3, "times that each figure is measured; the table has the median")
	seconds    = flag.Float64("seconds", 3, "seconds of each load of producers")
	scale      = flag.Float64("scale", 1, "multiplies all sizes; the goals are for 1")
	withApache = flag.Bool("apache", true, "measure Apache Kafka too")
)

func TestMain(m *testing.M) { kit.Main(m) }

const megabyte = 1e6

func scaled(n int) int { return max(int(float64(n)**scale), 1) }

// TestCompare runs all tiered storage benchmarks on gregor, and optionally on Apache Kafka. It
// prints a table of the results.
func TestCompare(t *testing.T) {
	if os.Getenv("GREGOR_COMPARE") == "" {
		t.Skip("measures for minutes: make bench-tiered")
	}
	var figures table
	defer figures.print()
	for _, c := range []struct {
		name    string
		measure func(*testing.T, *table, system)
		systems []system
	}{
		{"produce", measureProducing, []system{gregorOnS3, gregorOnDirectory, apacheOnDirectory}},
		{"read", measureReading, []system{gregorOnS3, gregorOnSlowS3, gregorOnDirectory, apacheOnDirectory}},
		{"partitions", measureManyPartitions, []system{gregorOnS3, gregorOnSlowS3, apacheOnDirectory}},
		{"segments", measureManySegments, []system{gregorOnDirectory, apacheOnDirectory}},
		{"replace", measureReplacing, []system{gregorOnS3, apacheOnDirectory}},
	} {
		t.Run(c.name, func(t *testing.T) {
			for _, s := range c.systems {
				if !s.apache || *withApache {
					t.Run(s.name, func(t *testing.T) { c.measure(t, &figures, s) })
				}
			}
		})
	}
}

// goal is a lower or upper limit that a benchmark result must meet. The zero value sets no limit.
type goal struct{ atLeast, below float64 }

func (g goal) String() string {
	switch {
	case g.atLeast > 0:
		return fmt.Sprint("at least ", g.atLeast)
	case g.below > 0:
		return fmt.Sprint("under ", g.below)
	}
	return ""
}

func (g goal) isMissedBy(figure float64) bool {
	return g.atLeast > 0 && figure < g.atLeast || g.below > 0 && figure >= g.below
}

// onlyIf returns g if the condition holds. Otherwise it returns the zero goal, which sets no bound.
func (g goal) onlyIf(applies bool) goal {
	if applies {
		return g
	}
	return goal{}
}

// table holds the lines of the report, with tabs between the columns.
type table struct{ lines []string }

// add adds a row with the median and range of the measurements. It fails the test if the median
// misses the goal g.
func (tb *table) add(t *testing.T, s system, what string, g goal, measured ...float64) {
	t.Helper()
	figure := median(measured)
	verdict := g.String()
	if g.isMissedBy(figure) {
		verdict += ": MISSED"
		t.Errorf("%s: %.2f, want %v", what, figure, g)
	}
	line := fmt.Sprintf("%s\t%s\t%.2f\t%.2f to %.2f\t%s", what, s.name, figure, slices.Min(measured), slices.Max(measured), verdict)
	tb.lines = append(tb.lines, line)
}

func (tb *table) print() {
	out := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(out, "figure\tsystem\tmedian\trange\tgoal")
	for _, line := range tb.lines {
		fmt.Fprintln(out, line)
	}
	out.Flush()
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

// ratios divides two series of measurements element by element.
func ratios(dividends, divisors []float64) []float64 {
	out := make([]float64, len(dividends))
	for i := range out {
		out[i] = dividends[i] / divisors[i]
	}
	return out
}
