package verifiable

import (
	"fmt"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
)

// options contains the options that the verifiable producer and consumer share.
type options struct {
	*tool.Flags
	role                          string // "producer" or "consumer"
	connection                    *client.Connection
	oldConfig, topic, maxMessages *tool.Flag
}

func newOptions(flags *tool.Flags, role string) options {
	flags.LastWins()
	f := options{Flags: flags, role: role, connection: client.NewConnection(flags)}
	f.Alias(f.connection.Bootstrap, "broker-list")
	f.oldConfig = f.connection.DeprecatedConfig(role + ".config")
	f.topic = f.String("topic", "topic", "REQUIRED: The topic.")
	f.maxMessages = f.Int("max-messages", "count", "End after this many records. With -1 the tool runs until it is stopped.").Default("-1")
	return f
}

// readConfig validates the common options, checks that the required options are given, and returns
// the settings from the client's properties file.
func (f *options) readConfig(io tool.IO, required ...*tool.Flag) (map[string]string, error) {
	// Without arguments, Kafka's verifiable producer and consumer print their help and exit
	// successfully, unlike its other tools.
	if len(f.Given)+len(f.Rest) == 0 {
		return nil, tool.ErrHelp
	}
	for _, option := range append([]*tool.Flag{f.topic, f.connection.Bootstrap}, required...) {
		if option.Value() == "" {
			return nil, tool.Usagef("verifiable-%s: error: argument --%s is required", f.role, option.Name())
		}
	}
	if err := tool.Exclude(f.oldConfig, f.connection.Config); err != nil {
		return nil, err
	}
	if f.oldConfig.Seen() {
		fmt.Fprintf(io.Out, "Option --%s has been deprecated and will be removed in a future version. Use --command-config instead.\n",
			f.oldConfig.Name())
	}
	return f.connection.Properties()
}

// wantsMore reports whether the record count is still below --max-messages.
func (f *options) wantsMore(records int64) bool {
	limit := f.maxMessages.Int64()
	return limit < 0 || records < limit
}
