package pages

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/console/view"
	"gregor/internal/base/lists"
	"gregor/internal/protocol/lag"
)

// group returns the group named in the URL. If the cached cluster state lacks the group, it reloads
// the state, unless the request is an automatic refresh of an open page.
func (r *Request) group(ctx context.Context) (cluster.Listing, error) {
	named := func(g cluster.Listing) bool { return g.Name == r.name() }
	if !slices.ContainsFunc(r.state.Groups, named) && !r.Live {
		if err := r.refresh(ctx); err != nil {
			return cluster.Listing{}, err
		}
	}
	if i := slices.IndexFunc(r.state.Groups, named); i >= 0 {
		return r.state.Groups[i], nil
	}
	return cluster.Listing{}, missing("group", r.name())
}

// groupPage sets the title and tabs of a group's page, and returns the group.
func groupPage(ctx context.Context, r *Request, p *view.Page) (cluster.Listing, error) {
	g, err := r.group(ctx)
	if err == nil {
		p.Title = g.Name
		p.Tabs = []view.Link{
			r.tab("Members and lag", "/group"), r.tab("Reset offsets", "/group/reset"), r.tab("Settings", "/group/settings"),
		}
	}
	return g, err
}

func groupLink(name string) view.Cell { return view.Text(name).To("/group", "name", name) }

func groupState(g cluster.Listing) view.Cell {
	switch g.State {
	case "Stable":
		return view.Text(g.State).As(view.Good)
	case "Empty":
		return view.Text(g.State).As(view.Muted)
	}
	return view.Text(g.State).As(view.Warn).To("/group", "name", g.Name)
}

// lagCell shows how many records a group would get.
func lagCell(l lag.Lag) view.Cell {
	cell := view.Count(l.Records)
	if l.AtMost && l.Records > 0 {
		cell.Text = "≤ " + cell.Text
	}
	return cell
}

// waitCell shows how long the first of these records has waited.
func waitCell(l lag.Lag) view.Cell {
	cell := view.Count(l.WaitMs)
	if l.WaitMs >= 0 {
		cell.Text = (time.Duration(l.WaitMs) * time.Millisecond).Round(time.Second).String()
	}
	return cell
}

func groupList(ctx context.Context, r *Request, keep func(*cluster.Reading) bool) view.Section {
	readings, err := r.Kafka.Readings(ctx, r.state)
	kept := lists.Filter(readings.Groups, keep)
	table := view.Paged(r.Query, "groups", "Group, Type, State, Members, Topics, Lag, Trend, Time behind", kept,
		func(g *cluster.Reading) view.Row {
			name := groupLink(g.Name)
			return view.Row{
				name, view.Text(g.Type), groupState(g.Listing), view.Count(g.Members), someLinks(g.Topics, "/topic", name.URL),
				lagCell(g.Lag), view.Trend(g.Trend), waitCell(g.Lag),
			}
		})
	return view.Section{Live: "groups", Problem: incomplete("figures", err), Table: table}
}

func groups(ctx context.Context, r *Request, p *view.Page) error {
	topic := r.queried("topic")
	if topic != "" {
		p.Title = "Groups that read " + topic
	}
	p.Add(groupList(ctx, r, func(g *cluster.Reading) bool { return topic == "" || slices.Contains(g.Topics, topic) }))
	return nil
}

func group(ctx context.Context, r *Request, p *view.Page) error {
	g, err := groupPage(ctx, r, p)
	if err != nil {
		return err
	}
	members, membersErr := r.Kafka.Members(ctx, r.state, g)
	progress, progressErr := r.Kafka.Progress(ctx, r.state, g)
	facts := []view.Fact{
		view.NewFact("Type", view.Text(g.Type)),
		view.NewFact("State", groupState(g)),
		view.NewFact("Coordinator", view.Text(fmt.Sprint("Broker ", g.Coordinator))),
		view.NewFact("Lag in records", lagCell(progress.Lag)),
		view.NewFact("Trend", view.Trend(progress.Trend)),
		view.NewFact("Time behind", waitCell(progress.Lag)),
	}
	if progress.Lag.Deleted > 0 {
		facts = append(facts, view.NewFact("Offsets deleted unread", view.Count(progress.Lag.Deleted).As(view.Warn)))
	}
	memberTable := view.Paged(r.Query, "members", "Client, Host, Partitions, Member id", members, func(m cluster.Member) view.Row {
		return view.Row{
			view.Text(m.ClientID), view.Text(strings.TrimPrefix(m.Host, "/")), assignment(m.Partitions), view.Text(m.ID).As(view.Muted),
		}
	})
	offsetTable := view.Paged(r.Query, "offsets", "Topic, Partition, Offset, End offset, Lag, Time behind",
		progress.Positions, func(at cluster.Position) view.Row {
			p := at.Partition
			return view.Row{
				topicLink(p.Topic.Name), view.Text(p.Partition), offsetCell(at.Offset), offsetCell(p.End),
				lagCell(at.Lag), waitCell(at.Lag),
			}
		})
	p.Add(view.Section{Live: "summary", Facts: facts},
		view.Section{Live: "members", Title: "Members", Problem: problem(membersErr), Table: memberTable},
		view.Section{Live: "offsets", Title: "Offsets", Problem: problem(progressErr), Table: offsetTable},
		view.Act("delete-group", "Delete group", "Its offsets are lost. Stop its members first.").Confirmed(g.Name))
	return nil
}

// assignment writes sorted partitions as "orders: 0, 1; payments: 2".
func assignment(partitions []*cluster.Partition) view.Cell {
	var b strings.Builder
	for i, p := range first(partitions, 150) { // A table cell has no room for more.
		if i == 0 || p.Topic != partitions[i-1].Topic {
			fmt.Fprintf(&b, "; %s: %d", p.Topic.Name, p.Partition)
		} else {
			fmt.Fprintf(&b, ", %d", p.Partition)
		}
	}
	return view.Text(strings.TrimPrefix(b.String(), "; "))
}

func deleteGroup(ctx context.Context, r *Request) error {
	g, err := r.group(ctx)
	if err = cmp.Or(err, r.confirmed(g.Name)); err != nil {
		return err
	}
	resp, err := (&kmsg.DeleteGroupsRequest{Groups: []string{g.Name}}).RequestWith(ctx, r.Kafka.At(g.Coordinator))
	if err != nil {
		return err
	}
	r.next = view.URL("/groups")
	return cluster.Refusal(resp.Groups[0].ErrorCode, nil)
}
