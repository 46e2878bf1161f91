package perf

import (
	"fmt"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
)

// LatencyCommand returns the command kafka-e2e-latency.
func LatencyCommand() tool.Command {
	return tool.Command{
		Name: "e2e-latency", Script: "kafka-e2e-latency", Summary: "Measure how long a record takes from a producer to a consumer.",
		Build: buildLatency,
	}
}

// latencyFlags are the options of kafka-e2e-latency.
type latencyFlags struct {
	*tool.Flags
	connection                              *client.Connection
	topic, records, acks                    *tool.Flag
	valueSize, keySize                      *tool.Flag
	headers, headerKeySize, headerValueSize *tool.Flag
}

func buildLatency(flags *tool.Flags) tool.Action {
	flags.About = "Produces one record at a time, and measures the time until it is consumed. Nobody else may write to the topic.\n" +
		"The form of older releases also works: BROKERS TOPIC RECORDS ACKS SIZE [FILE]."
	flags.Examples = []string{
		"kafka-e2e-latency.sh --bootstrap-server localhost:9092 --topic latency --num-records 10000 --producer-acks all --record-size 100",
	}
	return newLatencyFlags(flags).run
}

func newLatencyFlags(flags *tool.Flags) *latencyFlags {
	flags.TakesWords()
	f := &latencyFlags{Flags: flags, connection: client.NewConnection(flags)}
	f.connection.IsComplete = func() bool { return f.connection.Bootstrap.Seen() || len(f.Rest) > 0 }
	f.topic = f.String("topic", "topic", "REQUIRED: The topic. If it does not exist, it is created with one partition and one replica.")
	f.records = f.Int("num-records", "count", "REQUIRED: How many records to send.")
	f.acks = f.String("producer-acks", "1|all", "REQUIRED: Which replicas must have a record before it is acknowledged.")
	f.valueSize = f.Int("record-size", "bytes", "REQUIRED: The size of each value.")
	f.keySize = f.Int("record-key-size", "bytes", "The size of each key.").Default("0")
	f.headers = f.Int("num-headers", "count", "How many headers each record has.").Default("0")
	f.headerKeySize = f.Int("record-header-key-size", "bytes", "The size of each header's key.").Default("0")
	f.headerValueSize = f.Int("record-header-size", "bytes", "The size of each header's value, or -1 for null.").Default("0")
	return f
}

// withPositionalArguments converts the positional arguments of Kafka 4.1 and earlier to the
// equivalent options.
func (f *latencyFlags) withPositionalArguments(io tool.IO) (*latencyFlags, error) {
	order := []*tool.Flag{f.connection.Bootstrap, f.topic, f.records, f.acks, f.valueSize, f.connection.Config}
	switch n := len(f.Rest); {
	case n == 0:
		return f, nil
	case len(f.Given) > 0:
		return nil, tool.Usagef("Options cannot be mixed with positional arguments. Put each value after its option.")
	case n != 5 && n != 6:
		return nil, tool.Usagef("Invalid number of arguments. Expected 5 or 6 positional arguments, but got %d. "+
			"Usage: bootstrap-server topic num-records producer-acks record-size [optional] command-config", n)
	}
	fmt.Fprintln(io.Out, "WARNING: Positional argument usage is deprecated and will be removed in Apache Kafka 5.0. "+
		"Please use named arguments instead: --bootstrap-server, --topic, --num-records, --producer-acks, --record-size, --command-config")
	var args []string
	for i, value := range f.Rest {
		args = append(args, "--"+order[i].Name(), value)
	}
	named := newLatencyFlags(tool.NewFlags("e2e-latency", f.About))
	return named, named.Parse(args)
}

func (f *latencyFlags) check() error {
	if err := tool.Require(f.connection.Bootstrap, f.topic, f.records, f.acks, f.valueSize); err != nil {
		return err
	}
	switch {
	case f.acks.Value() != "1" && f.acks.Value() != "all":
		return tool.Usagef(
			"Invalid value for --producer-acks. Latency testing requires synchronous acknowledgement. Please use '1' or 'all'.")
	case f.records.Int() <= 0:
		return tool.Usagef("Value for --num-records must be a positive integer.")
	case f.headerValueSize.Int() < -1:
		return tool.Usagef("Value for --record-header-size must be a non-negative integer or -1 for null header value.")
	}
	for _, option := range []*tool.Flag{f.valueSize, f.keySize, f.headerKeySize, f.headers} {
		if option.Int() < 0 {
			return tool.Usagef("Value for --%s must be a non-negative integer.", option.Name())
		}
	}
	return nil
}
