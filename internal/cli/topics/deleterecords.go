package topics

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/cli/client"
	"gregor/internal/cli/input"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

func DeleteRecordsCommand() tool.Command {
	return tool.Command{
		Name:    "delete-records",
		Script:  "kafka-delete-records",
		Summary: "Delete the records of partitions up to an offset.",
		Build:   buildDeleteRecords,
	}
}

func buildDeleteRecords(f *tool.Flags) tool.Action {
	f.About = "Deletes the records of partitions below an offset. This cannot be undone."
	f.Examples = []string{
		`echo '{"version":1,"partitions":[{"topic":"orders","partition":0,"offset":100}]}' > offsets.json`,
		"kafka-delete-records.sh --bootstrap-server localhost:9092 --offset-json-file offsets.json",
	}
	connection := client.NewConnection(f)
	file := f.String("offset-json-file", "file",
		"REQUIRED: Which records: {\"partitions\":[{\"topic\":\"foo\",\"partition\":1,\"offset\":1}],\"version\":1}. Those below the offset are deleted; -1 means all.")
	f.Output()
	return func(ctx context.Context, io tool.IO) error {
		if err := tool.Require(connection.Bootstrap, file); err != nil {
			return err
		}
		text, err := input.ReadJSON(file.Value())
		if err != nil {
			return err
		}
		offsets, err := parseDeletions(text)
		if err != nil {
			return err
		}
		ctx, client, done, err := connection.Dial(ctx, io)
		if err != nil {
			return err
		}
		defer done()
		return deleteRecords(ctx, kadm.NewClient(client), offsets, f.JSON(), io)
	}
}

// parseDeletions reads the file of --offset-json-file.
func parseDeletions(file input.Object) (kadm.Offsets, error) {
	if err := file.Version(); err != nil {
		return nil, err
	}
	if _, ok, err := file.Optional("partitions"); err != nil || !ok {
		return nil, cmp.Or(err, file.Errorf("Missing partitions field"))
	}
	items, err := file.Objects("partitions")
	if err != nil {
		return nil, err
	}
	offsets := kadm.Offsets{}
	var found []ident.TopicPartition
	for _, item := range items {
		p, err := item.Partition()
		if err != nil {
			return nil, err
		}
		value, err := item.Field("offset")
		if err != nil {
			return nil, err
		}
		offset, err := value.Long()
		if err != nil {
			return nil, err
		}
		found = append(found, p)
		offsets.AddOffset(p.Topic, p.Partition, offset, -1)
	}
	if twice := tool.Duplicates(found); twice != nil {
		slices.SortFunc(twice, ident.TopicPartition.Compare)
		return nil, fmt.Errorf("Offset json file contains duplicate topic partitions: %s", tool.Join(twice, ","))
	}
	return offsets, nil
}

// deletion is the result of deleting records in one partition. It is also the format of --output
// json.
type deletion struct {
	Topic        string `json:"topic"`
	Partition    int32  `json:"partition"`
	LowWatermark int64  `json:"lowWatermark"`
	Error        string `json:"error,omitempty"`
}

func deleteRecords(ctx context.Context, admin *kadm.Client, offsets kadm.Offsets, asJSON bool, io tool.IO) error {
	if !asJSON {
		fmt.Fprintln(io.Out, "Executing records delete operation")
	}
	responses := kadm.DeleteRecordsResponses{}
	var err error
	if len(offsets) > 0 {
		if responses, err = admin.DeleteRecords(ctx, offsets); err != nil && len(responses) == 0 &&
			!errors.Is(err, kerr.UnknownTopicOrPartition) && !errors.Is(err, kerr.InvalidTopicException) {
			return err
		}
	}
	done := []deletion{}
	refusals := protectionRefusals(ctx, admin, responses)
	offsets.Each(func(o kadm.Offset) {
		d := deletion{Topic: o.Topic, Partition: o.Partition}
		if r, ok := responses.Lookup(o.Topic, o.Partition); !ok {
			d.Error = tool.JavaError(cmp.Or[error](err, kerr.UnknownTopicOrPartition), nil)
		} else if r.Err != nil {
			d.Error = tool.JavaError(r.Err, refusals[o.Topic])
		} else {
			d.LowWatermark = r.LowWatermark
		}
		done = append(done, d)
	})
	slices.SortFunc(done, func(a, b deletion) int {
		return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	outcome := tool.FailIf(slices.ContainsFunc(done, func(d deletion) bool { return d.Error != "" }))
	if asJSON {
		return cmp.Or(tool.PrintJSON(io.Out, done), outcome)
	}
	fmt.Fprintln(io.Out, "Records delete operation completed:")
	for _, d := range done {
		if d.Error != "" {
			fmt.Fprintf(io.Out, "partition: %s-%d\terror: %s\n", d.Topic, d.Partition, d.Error)
			continue
		}
		fmt.Fprintf(io.Out, "partition: %s-%d\tlow_watermark: %d\n", d.Topic, d.Partition, d.LowWatermark)
	}
	return outcome
}

// protectionRefusals returns an error message for each topic whose deletion.protection setting
// prevented the deletion. It omits topics whose settings cannot be read.
func protectionRefusals(ctx context.Context, admin *kadm.Client, responses kadm.DeleteRecordsResponses) map[string]*string {
	var topics []string
	for _, r := range responses.Sorted() {
		if errors.Is(r.Err, kerr.PolicyViolation) {
			topics = append(topics, r.Topic)
		}
	}
	described, _ := admin.DescribeTopicConfigs(ctx, slices.Compact(topics)...)
	refusals := map[string]*string{}
	for _, topic := range described {
		for _, c := range topic.Configs {
			if c.Key == config.DeletionProtectionKey && c.MaybeValue() == "true" {
				refusals[topic.Name] = new(config.DeleteRecordsRefusal(topic.Name))
			}
		}
	}
	return refusals
}
