package pages

import (
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/web/console/cluster"
	"gregor/internal/web/console/view"
)

func topicName(t *cluster.Topic) string { return t.Name }

func topicLink(name string) view.Cell { return view.Text(name).To("/topic", "name", name) }

func health(offline, underReplicated int) view.Cell {
	switch {
	case offline > 0:
		return view.Text(fmt.Sprint(offline, " offline")).As(view.Bad)
	case underReplicated > 0:
		return view.Text(fmt.Sprint(underReplicated, " under-replicated")).As(view.Warn)
	}
	return view.Text("in sync").As(view.Good)
}

func topics(_ context.Context, r *Request, p *view.Page) error {
	table := view.Paged(r.Query, "topics", "Topic, Partitions, Replicas, Records/s, Replication", filtered(r, r.state.Topics, topicName),
		func(t *cluster.Topic) view.Row {
			return view.Row{
				topicLink(t.Name), view.Count(len(t.Partitions)), view.Count(len(t.Partitions[0].Replicas)),
				view.Text(view.Rate(t.Rate)), health(t.Offline, t.UnderReplicated),
			}
		})
	p.Add(view.Ask("Filter", r.asked("filter", "Name contains", "")), view.Section{Live: "topics", Table: table},
		view.Act("create-topic", "Create topic", "",
			view.Input("name", "Name", "", ""),
			view.Input("partitions", "Partitions", "", "the broker's default"),
			view.Input("replicas", "Replication factor", "", "the broker's default"),
			view.Area("settings", "Settings, one on each line", "retention.ms=86400000")))
	return nil
}

func createTopic(ctx context.Context, r *Request) (err error) {
	t := kmsg.CreateTopicsRequestTopic{Topic: r.field("name")}
	if t.NumPartitions, err = optionalNumber[int32]("the number of partitions", r.field("partitions")); err != nil {
		return err
	}
	if t.ReplicationFactor, err = optionalNumber[int16]("the replication factor", r.field("replicas")); err != nil {
		return err
	}
	for _, line := range lines(r.field("settings")) {
		key, value, ok := strings.Cut(line, "=")
		if !ok {
			return invalid("the setting %q has no value; write NAME=VALUE", line)
		}
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: strings.TrimSpace(key), Value: new(strings.TrimSpace(value))})
	}
	req := kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{t}, TimeoutMillis: changeTimeoutMs}
	resp, err := req.RequestWith(ctx, r.Kafka)
	if err != nil {
		return err
	}
	r.next = view.URL("/topic", "name", t.Topic)
	return cluster.Refusal(resp.Topics[0].ErrorCode, resp.Topics[0].ErrorMessage)
}
