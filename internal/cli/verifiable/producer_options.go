package verifiable

import (
	"strings"

	"gregor/internal/cli/tool"
	"gregor/internal/config"
)

// ProducerCommand returns the command kafka-verifiable-producer.
func ProducerCommand() tool.Command {
	return tool.Command{
		Name: "verifiable-producer", Script: "kafka-verifiable-producer",
		Summary: "Produce numbered records, and print the result of each as JSON.",
		Build:   buildProducer, NoArgs: true,
	}
}

type producerFlags struct {
	options
	throughput, acks                       *tool.Flag
	createTime, valuePrefix, repeatingKeys *tool.Flag
}

func buildProducer(flags *tool.Flags) tool.Action {
	flags.About = "Produces the numbers 0, 1, 2, ... and prints a line of JSON for each, which tells whether it was acknowledged.\n" +
		"A record that fails is sent again only if --command-config sets retries. The tool goes on, and then exits with 1."
	flags.Examples = []string{
		"kafka-verifiable-producer.sh --bootstrap-server localhost:9092 --topic numbers --max-messages 1000 --throughput 100",
	}
	f := &producerFlags{options: newOptions(flags, "producer")}
	f.throughput = f.Int("throughput", "records/s", "Produce about this many records a second; -1 for no limit.").Default("-1")
	f.acks = f.Int("acks", "0|1|-1", "The setting acks, unless --command-config has it.").OneOf("0", "1", "-1").Default("-1")
	f.createTime = f.Long("message-create-time", "ms", "The timestamp of the first record; -1 for the present time.").Default("-1")
	f.valuePrefix = f.Int("value-prefix", "number", "Begin each value with this number and a dot.")
	f.repeatingKeys = f.Int("repeating-keys", "count", "Give the records the keys from 0 to count-1 in turn.")
	return f.run
}

func (f *producerFlags) properties(io tool.IO) (map[string]string, error) {
	file, err := f.readConfig(io)
	if err != nil {
		return nil, err
	}
	if f.createTime.Int64() < -1 {
		return nil, tool.Usagef("--message-create-time is %s, but must be a number of milliseconds since 1970.", f.createTime.Value())
	}
	defaults := map[string]string{
		"acks":              f.acks.Value(),
		"retries":           "0",
		"client.id":         "producer-1",
		"linger.ms":         "5",
		"partitioner.class": "",
	}
	props := tool.Merge(defaults, file)
	if strings.TrimSpace(props["retries"]) == "0" {
		if config.IsTrue(props["enable.idempotence"]) {
			return nil, tool.Usagef(
				"Must set retries to non-zero when using the idempotent producer. Add retries to the file of --command-config.")
		}
		props["enable.idempotence"] = "false"
	}
	return props, nil
}
