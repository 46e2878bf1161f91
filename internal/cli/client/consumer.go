package client

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"gregor/internal/base/when"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// ConsumerOptions translates Kafka's consumer properties, with Kafka's defaults, into client
// options. GroupOptions handles the properties of group membership.
func ConsumerOptions(props map[string]string) ([]kgo.Opt, error) {
	if err := checkInterceptors(props); err != nil {
		return nil, err
	}
	var opts []kgo.Opt
	switch level := props["isolation.level"]; strings.ToLower(level) {
	case "", "read_uncommitted":
	case "read_committed":
		opts = append(opts, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	default:
		return nil, BadValue("isolation.level", level, "read_committed, read_uncommitted")
	}
	reset, err := ParseReset(props["auto.offset.reset"])
	if err != nil {
		return nil, err
	}
	opts = append(opts, kgo.ConsumeResetOffset(reset.offset()))
	if rack := props["client.rack"]; rack != "" {
		opts = append(opts, kgo.Rack(rack))
	}
	return appendNumbers(opts, props, map[string]func(int64) kgo.Opt{
		"fetch.min.bytes":           func(n int64) kgo.Opt { return kgo.FetchMinBytes(int32(n)) },
		"fetch.max.bytes":           func(n int64) kgo.Opt { return kgo.FetchMaxBytes(int32(n)) },
		"max.partition.fetch.bytes": func(n int64) kgo.Opt { return kgo.FetchMaxPartitionBytes(int32(n)) },
		"fetch.max.wait.ms":         func(n int64) kgo.Opt { return kgo.FetchMaxWait(Milliseconds(n)) },
	}, map[string]string{"fetch.max.wait.ms": "500"})
}

func Milliseconds(n int64) time.Duration { return time.Duration(n) * time.Millisecond }

// GroupOptions translates the properties of group membership into client options.
func GroupOptions(props map[string]string) ([]kgo.Opt, error) {
	opts := []kgo.Opt{kgo.ConsumerGroup(props["group.id"]), kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll()}
	protocol, err := protocolOptions(props)
	if err != nil {
		return nil, err
	}
	opts = append(opts, protocol...)
	if id := props["group.instance.id"]; id != "" {
		opts = append(opts, kgo.InstanceID(id))
	}
	return appendNumbers(opts, props, map[string]func(int64) kgo.Opt{
		"session.timeout.ms":    func(n int64) kgo.Opt { return kgo.SessionTimeout(Milliseconds(n)) },
		"heartbeat.interval.ms": func(n int64) kgo.Opt { return kgo.HeartbeatInterval(Milliseconds(n)) },
		"max.poll.interval.ms":  func(n int64) kgo.Opt { return kgo.RebalanceTimeout(Milliseconds(n)) },
	}, map[string]string{"session.timeout.ms": "45000", "heartbeat.interval.ms": "3000", "max.poll.interval.ms": "300000"})
}

// appendNumbers appends a client option to opts for each numeric property. known[name] builds the
// option for a property. Values come from props, or else from defaults. A property without a value
// is skipped.
func appendNumbers(
	opts []kgo.Opt, props map[string]string, known map[string]func(int64) kgo.Opt, defaults map[string]string,
) ([]kgo.Opt, error) {
	for key, use := range known {
		text, set := props[key]
		if !set {
			text = defaults[key]
		}
		if text == "" {
			continue
		}
		n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
		if err != nil || n < 0 {
			return nil, BadValue(key, text, "a number, 0 or more")
		}
		opts = append(opts, use(n))
	}
	return opts, nil
}

// Reset is a parsed auto.offset.reset, which determines where a consumer starts without a committed
// offset.
type Reset struct {
	Kind string // earliest, latest, none, by_duration
	// Ago is how far in the past to start if Kind is by_duration.
	Ago time.Duration
}

func ParseReset(text string) (Reset, error) {
	lower := strings.ToLower(strings.TrimSpace(text))
	switch {
	case lower == "":
		return Reset{Kind: "latest"}, nil
	case lower == "earliest" || lower == "latest" || lower == "none":
		return Reset{Kind: lower}, nil
	case strings.HasPrefix(lower, "by_duration:"):
		ago, err := when.ParseDuration(strings.TrimSpace(text)[len("by_duration:"):])
		if err == nil && ago >= 0 {
			return Reset{"by_duration", ago}, nil
		}
	}
	//nolint:staticcheck // Kafka's words
	return Reset{},
		fmt.Errorf(
			"Invalid value `%s` for configuration auto.offset.reset. The value must be either 'earliest', 'latest', 'none' or of the format 'by_duration:<PnDTnHnMn.nS.>'.",
			text)
}

func (r Reset) offset() kgo.Offset {
	switch r.Kind {
	case "earliest":
		return kgo.NewOffset().AtStart()
	case "none":
		return kgo.NoResetOffset()
	case "by_duration":
		return kgo.NewOffset().AfterMilli(time.Now().Add(-r.Ago).UnixMilli())
	}
	return kgo.NewOffset().AtEnd()
}

// IsFatal reports whether the broker answered with a non-retriable error. It excludes errors from
// which a consumer recovers by rejoining or by resetting its offset.
func IsFatal(err error) bool {
	var code *kerr.Error
	return errors.As(err, &code) && !code.Retriable && !errors.Is(err, kerr.UnknownMemberID) &&
		!errors.Is(err, kerr.IllegalGeneration) && !errors.Is(err, kerr.OffsetOutOfRange)
}

// FetchError adds the topic and partition, if any, to an error from a poll.
func FetchError(topic string, partition int32, err error) error {
	if topic == "" {
		return err
	}
	if partition < 0 {
		return fmt.Errorf("%s: %w", topic, err)
	}
	return fmt.Errorf("%s-%d: %w", topic, partition, err)
}
