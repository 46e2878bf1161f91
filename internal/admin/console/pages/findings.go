package pages

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/admin/console/background"
	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/console/view"
	"gregor/internal/admin/doctor"
	"gregor/internal/base/lists"
	"gregor/internal/base/words"
	"gregor/internal/protocol/ident"
)

// overviewFindings is how many findings the first page shows.
const overviewFindings = 4

// maxCheckedTopics is the topic limit for running the doctor inside the broker. The doctor holds
// the settings of all topics in memory.
const maxCheckedTopics = 10_000

// finding is a doctor.Finding with the name of the check that produced it.
type finding struct {
	doctor.Finding
	check string
}

// id returns an identifier for the finding that is stable across checkups.
func (f finding) id() string { return fmt.Sprintf("%.8x", sha256.Sum256([]byte(f.check+f.Problem))) }

func (f finding) severity() view.Cell {
	look := map[doctor.Status]string{doctor.StatusError: view.Bad, doctor.StatusWarning: view.Warn}[f.Severity]
	return view.Text(f.Severity).As(cmp.Or(look, "badge muted")).SortedAs(float64(f.Severity.Rank())).To("/finding", "key", f.id())
}

func (f finding) row() view.Row {
	const shown = 2
	some := strings.Join(first(f.Affected, shown), ", ")
	if len(f.Affected) > shown {
		some += " and " + more(len(f.Affected)-shown)
	}
	affected := view.Text(view.Line(some, 160)).FoundBy(strings.Join(f.Affected, " ")).As(view.Muted)
	return view.Row{f.severity(), view.Text(f.Problem).To("/finding", "key", f.id()), affected}
}

// more formats the number of omitted items, as in "3 more".
func more(n int) string { return view.Digits(int64(n)) + " more" }

const findingColumns = "Severity, Finding, Affects"

// findingsOf returns the findings of all checks, most severe first.
func findingsOf(c background.Checkup) (all []finding) {
	for _, check := range c.Checks {
		for _, f := range check.Findings {
			all = append(all, finding{f, check.Name})
		}
	}
	slices.SortStableFunc(all, func(a, b finding) int { return b.Severity.Rank() - a.Severity.Rank() })
	return all
}

// checkups returns the recent results of gregor doctor's checks for this session, newest first. The
// list is never empty: if there is no result, it contains a placeholder.
func (r *Request) checkups() []background.Checkup {
	if r.state.Partitions > maxPlannedPartitions || len(r.state.Topics) > maxCheckedTopics {
		return []background.Checkup{{Err: invalid("this cluster is too large to be checked by a broker; run gregor doctor")}}
	}
	if recent := r.Doctor.Recent(r.Checkups, r.Kafka, r.state); len(recent) > 0 {
		return recent
	}
	return []background.Checkup{{Partial: true}}
}

// checkupSection summarizes a checkup. It never reports a healthy cluster before all checks have
// finished.
func checkupSection(c background.Checkup) view.Section {
	section := view.Section{Live: "findings", Problem: problem(c.Err)}
	if c.Err != nil {
		return section
	}
	if c.Partial {
		section.Note = "The doctor is checking the cluster. That takes about 10 seconds."
		if len(findingsOf(c)) > 0 {
			section.Note = "The doctor is still checking the cluster, so more findings may follow."
		}
		return section
	}
	section.Note = fmt.Sprintf("The doctor found %s, %s and %s at %s UTC.", words.Count(c.Count(doctor.StatusError), "error"),
		words.Count(c.Count(doctor.StatusWarning), "warning"),
		words.Count(c.Count(doctor.StatusNote), "note"), c.At.UTC().Format(time.TimeOnly))
	if n := c.Incomplete(); n > 0 {
		section.Note += fmt.Sprintf(" %d of %d checks could not run, or only in part.", n, len(c.Checks))
	}
	return section
}

func firstFindings(r *Request) view.Section {
	c := r.checkups()[0]
	section, all := checkupSection(c), findingsOf(c)
	section.Links = []view.Link{{Text: "All findings and checks", URL: "/findings"}}
	if len(all) > 0 {
		section.Table = &view.Table{Name: "findings", Columns: strings.Split(findingColumns, ", ")}
	}
	for _, f := range first(all, overviewFindings) {
		section.Table.Rows = append(section.Table.Rows, f.row())
	}
	return section
}

func findings(_ context.Context, r *Request, p *view.Page) error {
	p.Title = "Findings"
	c := r.checkups()[0]
	section := checkupSection(c)
	section.Table = view.Paged(r.Query, "findings", findingColumns, findingsOf(c), finding.row)
	checks := view.Paged(r.Query, "checks", "Check, Outcome, Not checked", c.Checks, func(check doctor.Result) view.Row {
		outcome := view.Text(check.Status).SortedAs(float64(check.Status.Rank()))
		if c.Partial && check.Status == doctor.StatusOK {
			outcome = view.Text("running").SortedAs(0)
		}
		return view.Row{
			view.Text(check.Name).As("nowrap"), outcome.As("nowrap"), view.Text(strings.Join(check.NotChecked, " ")).As(view.Muted),
		}
	})
	p.Add(section, view.Section{Live: "checks", Title: "Checks", Table: checks})
	return nil
}

func oneFinding(ctx context.Context, r *Request, p *view.Page) error {
	p.Title = "Finding"
	for _, c := range r.checkups() {
		for _, f := range findingsOf(c) {
			if f.id() == r.Query.Get("key") {
				p.Add(view.Section{Title: f.Problem, Note: "What to do: " + f.Advice}, view.Section{Live: "summary", Facts: []view.Fact{
					view.NewFact("Severity", f.severity()), view.NewFact("Check", view.Text(f.check)),
					view.NewFact("Last found (UTC)", view.Text(c.At.UTC().Format(time.DateTime))),
				}})
				showTargets(ctx, r, p, f)
				return nil
			}
		}
	}
	p.Add(view.Section{
		Note:  "Your recent checks do not have this finding.",
		Links: []view.Link{{Text: "All findings and checks", URL: "/findings"}},
	})
	return nil
}

// showTargets adds tables with the current state of the groups, topics, partitions and transactions
// that a finding affects.
func showTargets(ctx context.Context, r *Request, page *view.Page, f finding) {
	before := len(page.Sections)
	if meant := lists.Set(f.Targets.Groups); len(meant) > 0 {
		page.Add(groupList(ctx, r, func(g *cluster.Reading) bool { return meant[g.Name] }))
	}
	if meant := lists.Set(f.Targets.Topics); len(meant) > 0 {
		page.Add(topicList(ctx, r, lists.Filter(r.state.Topics, func(t *cluster.Topic) bool { return meant[t.Name] })))
	}
	if meant := lists.Set(f.Targets.Partitions); len(meant)+len(f.Targets.Brokers) > 0 {
		page.Add(partitionList(ctx, r, lists.Filter(r.state.AllPartitions(), func(p *cluster.Partition) bool {
			return meant[ident.TopicPartition{Topic: p.Topic.Name, Partition: p.Partition}] ||
				slices.ContainsFunc(p.Replicas, func(id int32) bool { return slices.Contains(f.Targets.Brokers, id) })
		})))
	}
	if meant := lists.Set(f.Targets.Transactions); len(meant) > 0 {
		page.Add(transactionList(ctx, r, func(id string) bool { return meant[id] }))
	}
	var details view.Section
	if len(page.Sections) == before {
		details.Links = []view.Link{{Text: "Brokers and disks", URL: "/brokers"}, {Text: "Controllers", URL: "/controllers"}}
	}
	// The tables above already name the affected items. List them again only if the doctor's lines
	// say more than a name, that is, if a line has several words.
	if slices.ContainsFunc(f.Affected, func(line string) bool { return strings.Contains(line, " ") }) {
		details.Table = view.Paged(r.Query, "details", "What the doctor saw", f.Affected, func(line string) view.Row {
			return view.Row{view.Cell{Text: view.Line(line, 1000)}.FoundBy(line)}
		})
	}
	page.Add(details)
}
