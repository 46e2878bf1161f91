package doctor

import (
	"fmt"

	"gregor/internal/base/words"
)

// maxListed limits the items listed per finding in text output. JSON output lists all items.
const maxListed = 5

// Lines formats the report as text. Names from the cluster are not escaped.
func (r Report) Lines() []string {
	var out []string
	line := func(format string, args ...any) { out = append(out, fmt.Sprintf(format, args...)) }
	line("Cluster %s: %s, %s", r.ClusterID, words.Count(r.Brokers, "broker"), words.Count(r.Topics, "topic"))
	line("")
	for _, c := range r.Checks {
		line("%-20s %s", c.Name, c.Status)
		if c.Name == checkTiered {
			for _, lag := range firstLines(r.CopyLags) {
				line("    %s", lag)
			}
		}
		for _, f := range c.Findings {
			line("    %s: %s", f.Severity, f.Problem)
			for _, affected := range affectedLines(c.Name, f.Affected) {
				line("        Affected: %s", affected)
			}
			line("        What to do: %s", f.Advice)
		}
		for _, reason := range c.NotChecked {
			line("    not checked: %s", reason)
		}
	}
	line("")
	summary := "No problems found."
	if errors, warnings := r.Count(StatusError), r.Count(StatusWarning); errors+warnings > 0 {
		summary = fmt.Sprintf("%s, %s.", words.Count(errors, "error"), words.Count(warnings, "warning"))
	} else if r.Incomplete() > 0 {
		summary = "No problems in what was checked."
	}
	if n := r.Incomplete(); n > 0 {
		summary += fmt.Sprintf(" %d of %d checks could not run, or only in part.", n, len(r.Checks))
	}
	line("%s", summary)
	return out
}

// affectedLines formats the affected items of a finding on one line. Problems and refusals get
// one line each, because they include their cause.
func affectedLines(check string, affected []string) []string {
	switch {
	case len(affected) == 0:
		return nil
	case check != checkProblems && check != checkRefusals:
		return []string{some(affected)}
	}
	return firstLines(affected)
}

// firstLines formats up to maxListed items, one per line.
func firstLines[T any](items []T) []string {
	var lines []string
	for _, item := range items[:min(len(items), maxListed)] {
		lines = append(lines, fmt.Sprint(item))
	}
	if len(items) > maxListed {
		lines = append(lines, "and more, which --output json lists")
	}
	return lines
}

func some(names []string) string { return words.Some(names, maxListed) }

// roughly formats a duration in a single unit, such as "3 days".
func roughly(seconds float64) string {
	const minute, hour, day = 60, 3600, 86400
	switch {
	case seconds >= 2*day:
		return words.Count(int(seconds/day), "day")
	case seconds >= 2*hour:
		return words.Count(int(seconds/hour), "hour")
	case seconds >= 2*minute:
		return words.Count(int(seconds/minute), "minute")
	}
	return words.Count(int(seconds), "second")
}
