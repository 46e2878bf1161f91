package replicas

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
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func LeaderElectionCommand() tool.Command {
	return tool.Command{
		Name:    "leader-election",
		Script:  "kafka-leader-election",
		Summary: "Elect preferred leaders, or unclean ones where no replica in sync is left.",
		Build:   buildLeaderElection,
	}
}

type electionFlags struct {
	*tool.Flags
	connection                  *client.Connection
	topic, partition, all, file *tool.Flag
	kind                        *tool.Flag
}

func buildLeaderElection(flags *tool.Flags) tool.Action {
	flags.About = "This tool attempts to elect a new leader for a set of topic partitions. The type of elections supported are preferred replicas and unclean replicas."
	flags.Examples = []string{
		"kafka-leader-election.sh --bootstrap-server localhost:9092 --election-type preferred --all-topic-partitions",
		"kafka-leader-election.sh --bootstrap-server localhost:9092 --election-type preferred --topic orders --partition 0",
		`echo '{"partitions":[{"topic":"orders","partition":0},{"topic":"orders","partition":1}]}' > partitions.json`,
		"kafka-leader-election.sh --bootstrap-server localhost:9092 --election-type unclean --path-to-json-file partitions.json",
	}
	f := &electionFlags{Flags: flags, connection: client.NewConnection(flags, "admin.config")}
	f.kind = f.String("election-type", "preferred|unclean",
		"REQUIRED: preferred makes the first replica the leader where another one leads. unclean elects a replica that is not in sync where no other is left: records that only the missing replicas have are lost.")
	f.all = f.Switch("all-topic-partitions", "Every partition that such an election would change. Not with --topic or --path-to-json-file.")
	f.topic = f.String("topic", "topic", "The topic. Not with --all-topic-partitions or --path-to-json-file.")
	f.partition = f.Int("partition", "id", "The partition of --topic.")
	f.file = f.String("path-to-json-file", "file",
		"A file that lists partitions: {\"partitions\":[{\"topic\": \"foo\", \"partition\": 1}]}. Not with --all-topic-partitions or --topic.")
	f.Output()
	return f.run
}

func (f *electionFlags) check() (kind string, err error) {
	var missing []string
	for _, g := range []*tool.Flag{f.connection.Bootstrap, f.kind} {
		if !g.Seen() {
			missing = append(missing, g.Name())
		}
	}
	kind = strings.ToUpper(f.kind.Value())
	switch {
	case missing != nil:
		return "", errors.New("Missing required option(s): " + strings.Join(missing, ", "))
	case kind != "PREFERRED" && kind != "UNCLEAN":
		return "", fmt.Errorf("Cannot parse argument '%s' of option election-type: it is preferred or unclean", f.kind.Value())
	case !tool.ExactlyOne(f.topic, f.all, f.file):
		return "", errors.New("One and only one of the following options is required: topic, all-topic-partitions, path-to-json-file")
	case f.topic.Seen() && !f.partition.Seen():
		return "", errors.New("Missing required option(s): partition")
	case !f.topic.Seen() && f.partition.Seen():
		return "", errors.New("Option partition is only allowed if topic is used")
	}
	return kind, nil
}

func (f *electionFlags) run(ctx context.Context, io tool.IO) error {
	kind, err := f.check()
	if err != nil {
		return err
	}
	var chosen []ident.TopicPartition
	switch {
	case f.topic.Seen():
		chosen = []ident.TopicPartition{{Topic: f.topic.Value(), Partition: int32(f.partition.Int())}}
	case f.file.Seen():
		if chosen, err = electionPartitions(f.file.Value()); err != nil {
			return err
		}
	}
	req := request.NewElectLeaders(request.PreferredElection, chosen, tool.RequestTimeoutMs)
	if kind == "UNCLEAN" {
		req.ElectionType = request.UncleanElection
	}
	if !f.topic.Seen() && !f.file.Seen() {
		req.Topics = nil // A null list selects all partitions.
	}
	ctx, client, done, err := f.connection.Dial(ctx, io)
	if err != nil {
		return err
	}
	defer done()
	resp, err := req.RequestWith(ctx, client)
	if err == nil {
		err = tool.Answer(resp.ErrorCode, nil)
	}
	switch {
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		fmt.Fprintln(io.Out, "Not authorized to perform leader election")
		return err
	case errors.Is(err, kerr.RequestTimedOut), errors.Is(err, context.DeadlineExceeded):
		fmt.Fprintln(io.Out, "Timeout waiting for election results")
		return err
	case err != nil:
		return err
	}
	return f.print(io, kind, electionResults(resp))
}

// electionPartitions reads the file of --path-to-json-file.
func electionPartitions(path string) ([]ident.TopicPartition, error) {
	file, err := input.ReadJSON(path)
	if err != nil {
		return nil, err
	}
	if _, ok, err := file.Optional("partitions"); err != nil || !ok {
		return nil, cmp.Or(err, errors.New(`Replica election data is missing "partitions" field`))
	}
	items, err := file.Objects("partitions")
	if err != nil {
		return nil, err
	}
	var found []ident.TopicPartition
	for _, item := range items {
		partition, err := item.Partition()
		if err != nil {
			return nil, err
		}
		found = append(found, partition)
	}
	if twice := tool.Duplicates(found); twice != nil {
		return nil, fmt.Errorf("Replica election data contains duplicate partitions: [%s]", tool.Join(twice, ", "))
	}
	slices.SortFunc(found, ident.TopicPartition.Compare)
	return found, nil
}

// electionResult is the outcome of the election in one partition, for both text and JSON output.
type electionResult struct {
	ident.TopicPartition
	Result string `json:"result"` // elected, not-needed, failed
	Error  string `json:"error,omitempty"`
}

func electionResults(resp *kmsg.ElectLeadersResponse) []electionResult {
	results := []electionResult{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			r := electionResult{TopicPartition: ident.TopicPartition{Topic: t.Topic, Partition: p.Partition}, Result: "elected"}
			switch err := kerr.ErrorForCode(p.ErrorCode); {
			case errors.Is(err, kerr.ElectionNotNeeded):
				r.Result = "not-needed"
			case err != nil:
				r.Result, r.Error = "failed", tool.JavaError(err, p.ErrorMessage)
			}
			results = append(results, r)
		}
	}
	slices.SortFunc(results, func(a, b electionResult) int {
		return ident.TopicPartition.Compare(a.TopicPartition, b.TopicPartition)
	})
	return results
}

func (f *electionFlags) print(io tool.IO, kind string, results []electionResult) error {
	var elected, valid []ident.TopicPartition
	failed := 0
	for _, r := range results {
		switch r.Result {
		case "elected":
			elected = append(elected, r.TopicPartition)
		case "not-needed":
			valid = append(valid, r.TopicPartition)
		default:
			failed++
		}
	}
	if f.JSON() {
		if err := tool.PrintJSON(io.Out, results); err != nil {
			return err
		}
	} else {
		if elected != nil {
			fmt.Fprintf(io.Out, "Successfully completed leader election (%s) for partitions %s\n", kind, tool.Join(elected, ", "))
		}
		if valid != nil {
			fmt.Fprintf(io.Out, "Valid replica already elected for partitions %s\n", tool.Join(valid, ", "))
		}
		for _, r := range results {
			if r.Result == "failed" {
				fmt.Fprintf(io.Out, "Error completing leader election (%s) for partition: %s: %s\n", kind, r.TopicPartition, r.Error)
			}
		}
	}
	if failed > 0 {
		return fmt.Errorf("%d replica(s) could not be elected", failed)
	}
	return nil
}
