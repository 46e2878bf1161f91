package balance

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/admin/balance/report"
	"gregor/internal/admin/balance/run"
	"gregor/internal/base/words"
	"gregor/internal/cli/tool"
)

// If the table of brokers has more than maxRows rows, it is shortened to about shortRows rows.
// These show the brokers that the plan affects most.
const (
	maxRows   = 60
	shortRows = 20
)

// showPlan prints the cluster before and after a plan, and what the plan costs.
func (s *session) showPlan(cluster *plan.Cluster, p *plan.Plan, goal plan.Goal) {
	s.say(brokerTable(cluster, p, s.verbose))
	if s.verbose && len(p.Moves) > 0 {
		s.say(moveTable(p))
	}
	sentences := report.Summary(p, s.settings.Throttle)
	pending := report.PendingIn(cluster, goal)
	if len(p.Moves) == 0 && pending.Moving == 0 {
		sentences = append(sentences, report.NothingToMove(p, goal))
	}
	s.say(strings.Join(append(sentences, pending.Sentences()...), "\n"))
	s.printNotes(p.Notes)
}

// printWarnings prints the warnings about a plan that is only previewed. With --execute, the code
// that executes the plan reports them instead.
func (s *session) printWarnings(cluster *plan.Cluster, p *plan.Plan) {
	for _, warning := range run.Warnings(cluster, p) {
		s.say("Warning: " + warning)
	}
}

// printNotes prints the notes that have not been printed before.
func (s *session) printNotes(notes []string) {
	for _, note := range notes {
		if !s.noted[note] {
			s.noted[note] = true
			s.say("Note: " + note)
		}
	}
}

// brokerTable formats a table with a row for each broker and log directory. The table of a large
// cluster is shortened unless all is set.
func brokerTable(cluster *plan.Cluster, p *plan.Plan, all bool) string {
	rows := make([][]report.Row, len(cluster.Brokers))
	var shown []int
	total := 0
	for i := range cluster.Brokers {
		rows[i] = report.Rows(cluster, p, i)
		total += len(rows[i])
		shown = append(shown, i)
	}
	if !all && total > maxRows {
		shown = changingMost(cluster, p, rows)
	}
	cells := [][]string{{"BROKER", "RACK", "REPLICAS", "LEADERS", "SIZE", "DISK USED", "STATE"}}
	for _, i := range shown {
		for _, row := range rows[i] {
			name := fmt.Sprint(row.Broker)
			if row.Dir != "" {
				name = "  " + row.Dir
			}
			cells = append(cells, []string{name, row.Rack, row.Replicas, row.Leaders, row.Size, row.Full, row.State})
		}
	}
	text := table(cells)
	if len(shown) < len(rows) {
		text += fmt.Sprintf("These %d of the %d brokers change most. --verbose lists all.\n", len(shown), len(rows))
		text += "Before, " + ranges(p.Before) + "\nAfter, " + ranges(p.After) + "\n"
	}
	return text
}

// changingMost selects the brokers to show in a shortened table, and returns their sorted indexes.
// It picks those whose replica and leader counts the plan changes most. In a tie, a broker that is
// down or cordoned wins.
func changingMost(cluster *plan.Cluster, p *plan.Plan, rows [][]report.Row) []int {
	difference := func(a, b int) int { return max(a-b, b-a) }
	weight := func(i int) []int {
		return []int{
			difference(p.Before[i].Replicas, p.After[i].Replicas),
			difference(p.Before[i].Leaders, p.After[i].Leaders),
			len(rows[i][0].State),
		}
	}
	order := make([]int, len(cluster.Brokers))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return slices.Compare(weight(b), weight(a)) })
	var shown []int
	count := 0
	for _, i := range order {
		if count >= shortRows {
			break
		}
		shown = append(shown, i)
		count += len(rows[i])
	}
	slices.Sort(shown)
	return shown
}

// ranges formats the minimum and maximum load across the brokers.
func ranges(loads []plan.Load) string {
	replicas := func(a, b plan.Load) int { return cmp.Compare(a.Replicas, b.Replicas) }
	leaders := func(a, b plan.Load) int { return cmp.Compare(a.Leaders, b.Leaders) }
	bytes := func(a, b plan.Load) int { return cmp.Compare(a.Bytes, b.Bytes) }
	return fmt.Sprintf("a broker has %d to %d replicas, %d to %d leaders, and %s to %s.",
		slices.MinFunc(loads, replicas).Replicas, slices.MaxFunc(loads, replicas).Replicas,
		slices.MinFunc(loads, leaders).Leaders, slices.MaxFunc(loads, leaders).Leaders,
		words.Size(slices.MinFunc(loads, bytes).Bytes), words.Size(slices.MaxFunc(loads, bytes).Bytes))
}

func moveTable(p *plan.Plan) string {
	cells := [][]string{{"PARTITION", "FROM", "TO", "SIZE"}}
	for _, m := range p.Moves {
		name := fmt.Sprintf("%s-%d", m.Topic, m.Partition)
		cells = append(cells, []string{name, report.Places(m.From, m.To), report.Places(m.To, m.From), words.Size(max(0, m.Bytes))})
	}
	return table(cells)
}

// table aligns cells with spaces. The first row has the headings. A column with nothing below its
// heading is left out.
func table(cells [][]string) string {
	widths := make([]int, len(cells[0]))
	filled := make([]bool, len(cells[0]))
	for r, row := range cells {
		for c := range row {
			row[c] = tool.Cell(row[c])
			widths[c] = max(widths[c], utf8.RuneCountInString(row[c]))
			filled[c] = filled[c] || r > 0 && row[c] != ""
		}
	}
	var text strings.Builder
	for _, row := range cells {
		line := ""
		for c, cell := range row {
			if filled[c] {
				line += fmt.Sprintf("%-*s   ", widths[c], cell)
			}
		}
		text.WriteString(strings.TrimRight(line, " ") + "\n")
	}
	return text.String()
}
