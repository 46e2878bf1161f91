package replicas

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/cli/client"
	"gregor/internal/cli/input"
	"gregor/internal/cli/tool"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func LogDirsCommand() tool.Command {
	return tool.Command{
		Name:    "log-dirs",
		Script:  "kafka-log-dirs",
		Summary: "Show the contents of the brokers' log directories.",
		Build:   buildLogDirs,
	}
}

func buildLogDirs(f *tool.Flags) tool.Action {
	f.About = "This tool helps to query log directory usage on the specified brokers."
	f.Examples = []string{
		"kafka-log-dirs.sh --bootstrap-server localhost:9092 --describe",
		"kafka-log-dirs.sh --bootstrap-server localhost:9092 --describe --topic-list orders,invoices --broker-list 1,2",
		"kafka-log-dirs.sh --bootstrap-server localhost:9092 --describe --output json",
	}
	connection := client.NewConnection(f)
	describe := f.Switch("describe", "REQUIRED: Show the log directories of the brokers.")
	topics := f.String("topic-list", "topic,...", "Only these topics. All if missing.")
	brokers := f.String("broker-list", "id,...", "Only these brokers. All if missing.")
	f.Output()
	return func(ctx context.Context, io tool.IO) error {
		if err := tool.Require(connection.Bootstrap, describe); err != nil {
			return err
		}
		asked, err := parseBrokerIDs(brokers.Value())
		if err != nil {
			return err
		}
		ctx, cl, done, err := connection.Dial(ctx, io)
		if err != nil {
			return err
		}
		defer done()
		cluster := &client.Cluster{Requestor: cl, Seeds: cl, IO: io}
		return printLogDirs(ctx, cluster, asked, splitList(topics.Value()), f.JSON())
	}
}

// splitList splits text at commas, and drops empty items. Unlike properties.List, it does not trim
// spaces.
func splitList(text string) []string {
	return slices.DeleteFunc(strings.Split(text, ","), func(w string) bool { return w == "" })
}

func parseBrokerIDs(text string) ([]int32, error) {
	var ids []int32
	for _, word := range splitList(text) {
		id, err := strconv.ParseInt(strings.TrimSpace(word), 10, 32)
		if err != nil {
			return nil, fmt.Errorf("--broker-list: %q is not a broker id; separate ids with commas, for example 1,2,3", word)
		}
		ids = append(ids, int32(id))
	}
	return ids, nil
}

// brokerLogDirs lists one broker's log directories. The field order matches the JSON that Kafka's
// tool prints.
type brokerLogDirs struct {
	Broker  int32    `json:"broker"`
	LogDirs []logDir `json:"logDirs"`
}

type logDir struct {
	Partitions []logDirReplica `json:"partitions"`
	Error      *string         `json:"error"` // name of the Java exception
	LogDir     string          `json:"logDir"`

	total, usable int64 // bytes, -1 if the broker does not say
	cordoned      bool
}

type logDirReplica struct {
	Partition string `json:"partition"` // TOPIC-PARTITION, such as orders-0
	Size      int64  `json:"size"`      // bytes
	OffsetLag int64  `json:"offsetLag"`
	IsFuture  bool   `json:"isFuture"`

	ident.TopicPartition `json:"-"`
}

func printLogDirs(ctx context.Context, c *client.Cluster, asked []int32, topics []string, asJSON bool) error {
	known, err := c.BrokerIDs(ctx)
	if err != nil {
		return err
	}
	slices.Sort(asked)
	asked = slices.Compact(asked)
	missing := slices.DeleteFunc(slices.Clone(asked), func(id int32) bool { return slices.Contains(known, id) })
	if len(missing) > 0 {
		return fmt.Errorf("ERROR: The given brokers do not exist from --broker-list: %s. Current existent brokers: %s",
			tool.Join(missing, ","), tool.Join(known, ","))
	}
	if len(asked) == 0 {
		asked = known
	}
	if !asJSON {
		fmt.Fprintln(c.IO.Out, "Querying brokers for log directories information")
	}
	found := []brokerLogDirs{}
	for _, id := range asked {
		dirs, err := describeLogDirs(ctx, c.Seeds, id, kmsg.NewPtrDescribeLogDirsRequest())
		if err != nil {
			return err
		}
		for i := range dirs {
			dirs[i].Partitions = slices.DeleteFunc(dirs[i].Partitions, func(r logDirReplica) bool {
				return len(topics) > 0 && !slices.Contains(topics, r.Topic)
			})
		}
		found = append(found, brokerLogDirs{id, dirs})
	}
	if asJSON {
		return tool.PrintJSON(c.IO.Out, logDirsJSON(found))
	}
	fmt.Fprintf(c.IO.Out, "Received log directory information from brokers %s\n", tool.Join(asked, ","))
	fmt.Fprintln(c.IO.Out, input.JSONText(struct {
		Brokers []brokerLogDirs `json:"brokers"`
		Version int             `json:"version"`
	}{found, 1}))
	return nil
}

// describeLogDirs sends req to one broker, and returns its directories and their replicas in sorted
// order.
func describeLogDirs(ctx context.Context, cl *kgo.Client, broker int32, req *kmsg.DescribeLogDirsRequest) ([]logDir, error) {
	raw, err := cl.Broker(int(broker)).RetriableRequest(ctx, req)
	if err != nil {
		return nil, fmt.Errorf("broker %d: %w", broker, err)
	}
	resp := raw.(*kmsg.DescribeLogDirsResponse)
	if err := tool.Answer(resp.ErrorCode, nil); err != nil {
		return nil, fmt.Errorf("broker %d: %w", broker, err)
	}
	dirs := []logDir{}
	for _, d := range resp.Dirs {
		dir := logDir{LogDir: d.Dir, Partitions: []logDirReplica{}, total: -1, usable: -1, cordoned: d.IsCordoned}
		if resp.Version >= 4 {
			dir.total, dir.usable = d.TotalBytes, d.UsableBytes
		}
		if err := kerr.ErrorForCode(d.ErrorCode); err != nil {
			class, _, _ := strings.Cut(tool.JavaError(err, nil), ":")
			dir.Error = &class
		}
		for _, t := range d.Topics {
			for _, p := range t.Partitions {
				tp := ident.TopicPartition{Topic: t.Topic, Partition: p.Partition}
				dir.Partitions = append(dir.Partitions, logDirReplica{tp.String(), p.Size, p.OffsetLag, p.IsFuture, tp})
			}
		}
		slices.SortFunc(dir.Partitions, func(a, b logDirReplica) int {
			return ident.TopicPartition.Compare(a.TopicPartition, b.TopicPartition)
		})
		dirs = append(dirs, dir)
	}
	slices.SortFunc(dirs, func(a, b logDir) int { return cmp.Compare(a.LogDir, b.LogDir) })
	return dirs, nil
}

// logDirsJSON returns the value for --output json: one object per directory, with all details that
// the brokers reported.
func logDirsJSON(found []brokerLogDirs) any {
	type replica struct {
		ident.TopicPartition
		SizeBytes int64 `json:"sizeBytes"`
		OffsetLag int64 `json:"offsetLag"`
		IsFuture  bool  `json:"isFuture"`
	}
	type directory struct {
		Broker      int32     `json:"broker"`
		LogDir      string    `json:"logDir"`
		Error       *string   `json:"error"`
		TotalBytes  *int64    `json:"totalBytes"` // the disk's size, or null if not reported
		UsableBytes *int64    `json:"usableBytes"`
		Cordoned    bool      `json:"cordoned"`
		Replicas    []replica `json:"replicas"`
	}
	known := func(n int64) *int64 {
		if n < 0 {
			return nil
		}
		return &n
	}
	out := []directory{}
	for _, b := range found {
		for _, d := range b.LogDirs {
			o := directory{b.Broker, d.LogDir, d.Error, known(d.total), known(d.usable), d.cordoned, []replica{}}
			for _, r := range d.Partitions {
				o.Replicas = append(o.Replicas, replica{r.TopicPartition, r.Size, r.OffsetLag, r.IsFuture})
			}
			out = append(out, o)
		}
	}
	return out
}
