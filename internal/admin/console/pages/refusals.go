package pages

import (
	"context"
	"slices"
	"strings"
	"time"

	"gregor/internal/admin/console/view"
	"gregor/internal/base/lists"
	"gregor/internal/network/refusal"
)

func refusals(ctx context.Context, r *Request, p *view.Page) error {
	p.Add(refusalSections(ctx, r, func(refusal.Row) bool { return true })...)
	return nil
}

func topicRefusals(ctx context.Context, r *Request, p *view.Page) error {
	t, err := topicPage(ctx, r, p)
	if err != nil {
		return err
	}
	p.Add(refusalSections(ctx, r, func(row refusal.Row) bool { return row.Resource == refusal.Topic(t.Name) })...)
	p.Add(view.Section{Links: []view.Link{{Text: "All refusals, with failed logins and misspelled topics", URL: "/refusals"}}})
	return nil
}

// refusalSections returns a table of the refusals that satisfy keep, and advice for their reasons.
func refusalSections(ctx context.Context, r *Request, keep func(refusal.Row) bool) []view.Section {
	answer, err := r.Kafka.Refusals(ctx, r.state)
	rows := lists.Filter(answer.Rows, keep)
	list := view.Section{Live: "refusals", Problem: problem(err), Note: "What the running brokers have refused in the last hour."}
	if answer.OnlyOwn {
		list.Note += " You see only your own user's refusals. Those of others need DescribeConfigs on the cluster."
	}
	const columns = "Reason, Topic or resource, Client, Last message, Times, Last"
	list.Table = view.Paged(r.Query, "refusals", columns, rows, func(row refusal.Row) view.Row {
		return refusalRow(r, row, answer.Now.Sub(row.Last))
	})
	advice := view.Section{Live: "advice"}
	for _, d := range refusal.Reasons() {
		if slices.ContainsFunc(rows, func(row refusal.Row) bool { return row.Reason == d.Reason }) {
			advice.Title = "What to do"
			advice.List = append(advice.List, d.Summary+" "+d.Advice)
		}
	}
	return []view.Section{list, advice}
}

func refusalRow(r *Request, row refusal.Row, age time.Duration) view.Row {
	look := view.Warn
	switch {
	case age > refusal.Recent:
		look = "badge muted"
	case row.Silent || row.Reason.IsFinal():
		look = view.Bad
	}
	message := view.Text(row.Message)
	if row.Silent {
		message = message.And(view.Text("With acks=0, the producer is not told.").As(view.Muted))
	}
	origin := strings.TrimSpace(row.User + " from " + strings.Join(row.Hosts, ", "))
	return view.Row{
		view.Text(strings.ReplaceAll(string(row.Reason), "_", " ")).As(look).And(view.Text(row.Request).As(view.Muted)),
		refusedResource(r, row.Resource),
		view.Text(row.ClientID).And(view.Text(origin).As(view.Muted)),
		message,
		view.Count(row.Count),
		view.Label(age.Round(time.Second).String() + " ago").As("nowrap").SortedAs(age.Seconds()),
	}
}

func refusedResource(r *Request, resource refusal.Resource) view.Cell {
	switch {
	case resource == refusal.Resource{}:
		return view.Text("")
	case !resource.IsTopic():
		return view.Text(resource.Noun() + " " + resource.Name)
	case r.state.Topic(resource.Name) == nil:
		return view.Text(resource.Name)
	}
	return view.Text(resource.Name).To("/topic", "name", resource.Name)
}
