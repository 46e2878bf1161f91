package pages

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/admin/balance/report"
	"gregor/internal/admin/console/view"
	"gregor/internal/base/words"
	"gregor/internal/metadata"
	"gregor/internal/mirror"
	"gregor/internal/mirror/operate"
)

func mirrors(ctx context.Context, r *Request, p *view.Page) error {
	all, err := r.Kafka.Mirrors(ctx, r.state)
	if err != nil {
		return err
	}
	const columns = "Mirror, State, Source, Topics, Lag, Behind, Errors"
	list := view.Section{Live: "mirrors", Table: view.Paged(r.Query, "mirrors", columns, all, func(m mirror.Mirror) view.Row {
		total := totalOf(m.Topics...)
		return view.Row{
			view.Text(m.Name).To("/mirror", "name", m.Name), mirrorState(m.State), view.Text(m.Source), view.Count(len(m.Topics)),
			total.lagCell(), total.behindCell(), troubleCell(len(m.Errors), total.failing, len(m.Warnings)),
		}
	})}
	if len(all) == 0 {
		list.Note = "A mirror copies topics of another Kafka cluster to this one with the same offsets, " +
			"so that this cluster can take over. This command creates one:"
		list.Code = "gregor mirror create NAME --bootstrap-server THIS_CLUSTER --source OTHER_CLUSTER --topics '.*'"
	}
	p.Add(list)
	return nil
}

// mirror returns the mirror that the page is about.
func (r *Request) mirror(ctx context.Context) (*mirror.Mirror, error) {
	find := func() (*mirror.Mirror, error) {
		all, err := r.Kafka.Mirrors(ctx, r.state)
		if i := slices.IndexFunc(all, func(m mirror.Mirror) bool { return m.Name == r.name() }); i >= 0 {
			return &all[i], nil
		}
		return nil, cmp.Or(err, missing("mirror", r.name()))
	}
	m, err := find()
	if err == nil || r.Live {
		return m, err
	}
	if err := r.refresh(ctx); err != nil {
		return nil, err
	}
	return find()
}

func oneMirror(ctx context.Context, r *Request, p *view.Page) error {
	m, err := r.mirror(ctx)
	if err != nil {
		return err
	}
	p.Title = "Mirror " + m.Name
	const columns = "Topic, State, Partitions, Lag, Behind, Errors"
	table := view.Paged(r.Query, "topics", columns, m.Topics, func(t mirror.Topic) view.Row {
		total := totalOf(t)
		return view.Row{
			view.Text(t.Name).To("/mirror/topic", "name", m.Name, "topic", t.Name), mirrorState(t.State), view.Count(len(t.Partitions)),
			total.lagCell(), total.behindCell(), partitionsTrouble(&t),
		}
	})
	p.Add(view.Section{Live: "summary", Facts: mirrorFacts(m)},
		messages("errors", "Errors", m.Errors), messages("warnings", "Warnings", m.Warnings), view.Section{Live: "topics", Table: table})
	switch m.State {
	case metadata.MirrorFollowing:
		p.Add(view.Act("pause-mirror", "Pause mirror", "Nothing is copied until you resume it. The topics stay read-only."))
	case metadata.MirrorPaused:
		p.Add(view.Act("resume-mirror", "Resume mirror", "It goes on where it was paused."))
	}
	if slices.ContainsFunc(m.Topics, func(t mirror.Topic) bool { return !t.IsOpen() }) {
		p.Add(takeoverCommands(m.Name))
	}
	return nil
}

func mirrorFacts(m *mirror.Mirror) []view.Fact {
	total := totalOf(m.Topics...)
	rate := "none"
	if m.Rate > 0 {
		rate = report.Rate(m.Rate)
	}
	facts := []view.Fact{
		view.NewFact("State", mirrorState(m.State)),
		view.NewFact("Source", view.Text(m.Source)),
		view.NewFact("Lag in offsets", total.lagCell()),
		view.NewFact("Behind", total.behindCell()),
		view.NewFact("Rate limit of each broker", view.Text(rate)),
		view.NewFact("Topics that match", view.Text(m.Mirror.Topics)),
		view.NewFact("Groups that match", view.Text(m.Groups)),
	}
	if m.OffsetsCopiedMs > 0 {
		age := max(time.Since(time.UnixMilli(m.OffsetsCopiedMs)), 0)
		facts = append(facts, view.NewFact("Offsets of groups copied", view.Text(age.Round(time.Second).String()+" ago")))
	}
	return facts
}

// messages returns a section that is empty while there are no texts.
func messages(id, title string, texts []string) view.Section {
	section := view.Section{Live: id}
	for _, text := range texts {
		section.Title = title
		section.List = append(section.List, text+".")
	}
	return section
}

// takeoverCommands has no buttons, because both commands print a plan that must be read, and the
// clients must be moved around them.
func takeoverCommands(name string) view.Section {
	command := func(verb string) string {
		return words.Command("gregor", "mirror", verb, name, "--bootstrap-server", "THIS_CLUSTER")
	}
	return view.Section{
		Title: "Take over from the source",
		Note: "Promote copies the last records and then opens the topics, so stop the source's producers first. Failover opens them " +
			"as they are, if the source is lost. Each command prints its plan, and acts only with --execute.",
		Code: command("promote") + "\n" + command("failover"),
	}
}

func mirroredTopic(ctx context.Context, r *Request, p *view.Page) error {
	m, err := r.mirror(ctx)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(m.Topics, func(t mirror.Topic) bool { return t.Name == r.Query.Get("topic") })
	if i < 0 {
		return missing("mirrored topic", r.Query.Get("topic"))
	}
	t := m.Topics[i]
	p.Title = t.Name + " in mirror " + m.Name
	const columns = "Partition, Leader, End offset, Lag, Behind, Missed offsets, Error"
	table := view.Paged(r.Query, "partitions", columns, t.Partitions, func(at mirror.Partition) view.Row {
		total := totalOf(mirror.Topic{State: t.State, Partitions: []mirror.Partition{at}})
		return view.Row{
			view.Text(at.Partition).SortedAs(float64(at.Partition)), view.Count(at.Leader), offsetCell(at.End),
			total.lagCell(), total.behindCell(), view.Count(at.Missed), view.Sentences(at.Error).FoundBy(at.Error),
		}
	})
	total := totalOf(t)
	p.Add(view.Section{Live: "summary", Facts: []view.Fact{
		view.NewFact("Mirror", view.Text(m.Name).To("/mirror", "name", m.Name)), view.NewFact("Topic", topicLink(t.Name)),
		view.NewFact("State", mirrorState(t.State)), view.NewFact("Lag in offsets", total.lagCell()),
		view.NewFact("Behind", total.behindCell()),
	}}, view.Section{Live: "partitions", Table: table})
	return nil
}

func mirrorState(state metadata.MirrorState) view.Cell {
	look := map[metadata.MirrorState]string{
		metadata.MirrorFollowing: view.Good, metadata.MirrorPaused: view.Warn, metadata.MirrorStopped: view.Bad,
	}[state]
	return view.Text(state).As(cmp.Or(look, "badge muted"))
}

// mirrorTotal adds up the partitions of topics that are not open.
type mirrorTotal struct {
	lag                          int64
	seconds                      float64
	partitions, unknown, failing int
}

func totalOf(topics ...mirror.Topic) (total mirrorTotal) {
	for _, t := range topics {
		if t.IsOpen() {
			continue
		}
		lag, seconds, unknown := t.Lag()
		total.lag += lag
		total.seconds = max(total.seconds, seconds)
		total.partitions += len(t.Partitions)
		total.unknown += unknown
		total.failing += t.Failing()
	}
	return total
}

func (t mirrorTotal) lagCell() view.Cell {
	if t.unknown == t.partitions {
		return view.Count(mirror.Unknown)
	}
	cell := view.Count(t.lag)
	if t.unknown > 0 {
		cell.Text = "≥ " + cell.Text
	}
	return cell.As("nowrap")
}

func (t mirrorTotal) behindCell() view.Cell {
	if t.unknown == t.partitions && t.seconds == 0 {
		return view.Count(mirror.Unknown)
	}
	return view.Label(time.Duration(t.seconds * float64(time.Second)).Round(time.Second).String()).SortedAs(t.seconds)
}

// troubleCell counts what is wrong with a mirror.
func troubleCell(errors, failingPartitions, warnings int) view.Cell {
	var all []view.Cell
	if errors > 0 {
		all = append(all, view.Text(words.Count(errors, "error")).As(view.Bad))
	}
	if failingPartitions > 0 {
		all = append(all, view.Text("errors in "+words.Count(failingPartitions, "partition")).As(view.Bad))
	}
	if warnings > 0 {
		all = append(all, view.Text(words.Count(warnings, "warning")).As(view.Warn))
	}
	if len(all) == 0 {
		return view.Label("none").As(view.Muted).SortedAs(0)
	}
	return all[0].And(all[1:]...).SortedAs(float64(errors + failingPartitions))
}

// partitionsTrouble counts the partitions that have an error, and shows the first error.
func partitionsTrouble(t *mirror.Topic) view.Cell {
	cell := troubleCell(0, t.Failing(), 0)
	if i := slices.IndexFunc(t.Partitions, func(p mirror.Partition) bool { return p.Error != "" }); i >= 0 {
		cell = cell.And(view.Text(t.Partitions[i].Error).As(view.Muted))
	}
	if missed := t.Missed(); missed > 0 {
		cell = cell.And(view.Text("missed " + words.Count(missed, "offset")).As(view.Warn))
	}
	return cell
}

func pauseMirror(ctx context.Context, r *Request) error {
	return r.changeMirror(ctx, metadata.MirrorFollowing, (*operate.Operator).Pause)
}

func resumeMirror(ctx context.Context, r *Request) error {
	return r.changeMirror(ctx, metadata.MirrorPaused, (*operate.Operator).Resume)
}

// changeMirror runs a command if the mirror is still in the state in which its form was shown. A
// form that was opened earlier must not undo a promotion that has begun since.
func (r *Request) changeMirror(
	ctx context.Context, shown metadata.MirrorState, command func(*operate.Operator, context.Context, string) error,
) error {
	m, err := r.mirror(ctx)
	switch {
	case err != nil:
		return err
	case !r.state.May(kmsg.ACLOperationAlter) || !r.state.May(kmsg.ACLOperationAlterConfigs):
		return kerr.ClusterAuthorizationFailed
	case m.State != shown:
		return invalid("nothing is changed, because the state of the mirror is %s now", m.State)
	}
	return command(&operate.Operator{Client: r.Kafka.To, Out: io.Discard}, ctx, m.Name)
}

const readOnlyAdvice = "Write to the source, or open the topic with gregor mirror promote or failover."

// noteReadOnlyCopy says so if a topic is a read-only copy, and reports whether it is. The section
// is not live, so an update need not ask.
func noteReadOnlyCopy(ctx context.Context, r *Request, p *view.Page, topic string) bool {
	if r.Live {
		return false
	}
	name := r.Kafka.MirrorOf(ctx, r.state, topic)
	if name != "" {
		p.Add(view.Section{
			Note:  "This topic is a read-only copy in mirror " + name + ". " + readOnlyAdvice,
			Links: []view.Link{{Text: "Lag behind the source", URL: view.URL("/mirror/topic", "name", name, "topic", topic)}},
		})
	}
	return name != ""
}

// write produces a record. The client drops the broker's message, but only a mirrored topic refuses
// a record for a policy, or one that is being restored from a backup.
func (r *Request) write(ctx context.Context, rec *kgo.Record) error {
	err := r.Kafka.Produce(ctx, rec)
	if errors.Is(err, kerr.PolicyViolation) {
		return invalid("Topic %s is a read-only copy in a mirror, unless it is being restored. %s (%w)", rec.Topic, readOnlyAdvice, err)
	}
	return err
}
