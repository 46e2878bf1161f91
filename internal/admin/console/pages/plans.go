package pages

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/admin/balance/report"
	"gregor/internal/admin/balance/run"
	"gregor/internal/admin/console/view"
	"gregor/internal/base/lists"
)

// maxPlannedPartitions bounds the broker's memory and CPU time spent on one plan.
const maxPlannedPartitions = 100_000

// mayPlan returns an error if the cluster is too large for the console to plan replica moves. The
// error tells the user to run the given command instead.
func (r *Request) mayPlan(command string) error {
	if r.state.Partitions > maxPlannedPartitions {
		return invalid("the console plans for up to %s partitions; use %s for this cluster", view.Digits(maxPlannedPartitions), command)
	}
	return nil
}

// paceFields returns the form fields that control the speed of replica moves. runOptions parses
// their values.
func (r *Request) paceFields() []view.Field {
	return []view.Field{
		r.queryInput("throttle", "Throttle for each broker", report.Rate(run.DefaultThrottle)),
		r.queryInput("parallel", "Partitions at a time", strconv.Itoa(run.DefaultParallel)),
	}
}

// queried returns a URL query parameter with surrounding spaces trimmed.
//
// The options of a reassignment plan are passed in the URL, both to preview the plan and to execute
// it. That way both requests use the same options, and the options appear in the audit log.
func (r *Request) queried(name string) string { return strings.TrimSpace(r.Query.Get(name)) }

func (r *Request) runOptions() (run.Options, error) {
	options := run.Defaults()
	if r.queried("throttle") != "" {
		throttle, err := report.ParseThrottle(r.queried("throttle"))
		if err != nil {
			return options, invalid("%v", err)
		}
		options.Throttle = throttle
		options.RaiseThrottle = false
	}
	parallel, err := optionalNumber[int32]("the number of partitions at a time", r.queried("parallel"))
	if err != nil {
		return options, err
	}
	if parallel == 0 {
		return options, invalid("at least 1 partition must move at a time")
	}
	if parallel > 0 {
		options.Parallel = int(parallel)
	}
	return options, nil
}

// showPlan adds a section with a plan's summary, its warnings, and each broker's load before and
// after.
func showPlan(r *Request, page *view.Page, c *plan.Cluster, p *plan.Plan, goal plan.Goal, throttle int64) {
	sentences := report.Summary(p, throttle)
	pending := report.PendingIn(c, goal)
	if len(p.Moves) == 0 && pending.Moving == 0 {
		sentences = append(sentences, report.NothingToMove(p, goal))
	}
	sentences = append(sentences, pending.Sentences()...)
	var rows []report.Row
	for i := range c.Brokers {
		rows = append(rows, report.Rows(c, p, i)...)
	}
	page.Add(view.Section{
		Title:      "Plan",
		Note:       strings.Join(sentences, " "),
		Problem:    strings.Join(run.Warnings(c, p), " "),
		ProblemURL: view.With(r.Query, "moves", "warned"),
		List:       p.Notes,
		Table:      view.Paged(r.Query, "brokers", "Broker, State, Rack, Replicas, Leaders, Size, Disk in use", rows, planRow),
	})
	if r.Query.Get("moves") == "warned" {
		warned := lists.Filter(p.Moves, func(m plan.Move) bool { return run.Warnings(c, &plan.Plan{Moves: []plan.Move{m}}) != nil })
		page.Add(view.Section{Title: "Moves that stop writes with acks=all", Table: moveTable(r, "such moves", warned)})
	}
}

func showMoves(r *Request, page *view.Page, p *plan.Plan) {
	if len(p.Moves) == 0 {
		return
	}
	page.Add(view.Section{Title: "Moves", Table: moveTable(r, "moves", p.Moves)})
}

func moveTable(r *Request, name string, moves []plan.Move) *view.Table {
	return view.Paged(r.Query, name, "Topic, Partition, From, To, Size", moves, func(m plan.Move) view.Row {
		return view.Row{
			topicLink(m.Topic), view.Text(m.Partition), view.Text(report.Places(m.From, m.To)), view.Text(report.Places(m.To, m.From)),
			view.Bytes(m.Bytes),
		}
	})
}

func planRow(row report.Row) view.Row {
	name := view.Text(fmt.Sprint("Broker ", row.Broker)).As("nowrap")
	if row.Dir != "" {
		name = name.As(view.Muted).And(view.Text(row.Dir).As(view.Code))
	}
	state := view.Text("")
	switch row.State {
	case "":
		if row.Dir == "" {
			state = view.Text("up").As(view.Good)
		}
	case "cordoned":
		state = view.Text(row.State).As(view.Warn).To("/partitions", "broker", fmt.Sprint(row.Broker), "dir", row.Dir)
	default:
		state = view.Text(row.State).As(view.Bad).To("/partitions", "broker", fmt.Sprint(row.Broker), "state", "offline-replica")
	}
	figure := func(text string) view.Cell { return view.Text(strings.ReplaceAll(text, "->", "→")).As("nowrap") }
	return view.Row{
		name, state, view.Text(row.Rack), figure(row.Replicas), figure(row.Leaders),
		figure(row.Size).SortedAs(leadingBytes(row.Size)), figure(row.Full),
	}
}

// leadingBytes reads the size at the start of a text such as "1.5 GiB -> 900 MiB"; -1 if there is
// none.
func leadingBytes(text string) float64 {
	var n float64
	var unit rune
	if _, err := fmt.Sscanf(text, "%f %c", &n, &unit); err != nil {
		return -1
	}
	return math.Ldexp(n, 10*strings.IndexRune("BKMGTPE", unit))
}
