package client

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"gregor/internal/base/words"
	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ShareOptions returns the client options for a member of a share group (KIP-932). They include
// ConsumerOptions.
func ShareOptions(props map[string]string) ([]kgo.Opt, error) {
	if err := refuseSettings(props, "using a share group", "auto.offset.reset",
		"isolation.level", "session.timeout.ms", "heartbeat.interval.ms"); err != nil {
		return nil, fmt.Errorf(tool.Advice(
			"%w. Set it for the whole group: kafka-configs.sh --bootstrap-server HOST:PORT --alter --group %s --add-config share.KEY=VALUE"),
			err, words.Command(props["group.id"]))
	}
	if err := refuseSettings(props, "using a share group", "enable.auto.commit", "group.instance.id",
		"group.protocol", "group.remote.assignor", "partition.assignment.strategy"); err != nil {
		return nil, fmt.Errorf("%w. Remove it from the consumer's settings", err)
	}
	opts, err := ConsumerOptions(props)
	if err != nil {
		return nil, err
	}
	// Disable prefetching. A fetched record is unavailable to other members, and counts as a
	// delivery attempt.
	opts = append(opts, kgo.ShareGroup(props["group.id"]), kgo.MaxConcurrentFetches(0))
	switch mode := props["share.acquire.mode"]; strings.ToLower(strings.TrimSpace(mode)) {
	case "", "batch_optimized":
	case "record_limit":
		opts = append(opts, kgo.ShareMaxRecordsStrict())
	default:
		return nil, BadValue("share.acquire.mode", mode, "batch_optimized, record_limit")
	}
	if text, set := props["max.poll.records"]; set {
		n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 32)
		if err != nil || n < 1 {
			return nil, BadValue("max.poll.records", text, "a number, 1 or more")
		}
		opts = append(opts, kgo.ShareMaxRecords(int32(n)))
	}
	return opts, nil
}

// CheckShareGroup returns an error if the brokers do not support share groups, or if the name
// belongs to another type of group. In these cases franz-go would silently keep trying to join.
// Other errors are ignored here, because the join reports them.
func CheckShareGroup(ctx context.Context, cl *kgo.Client, group string) error {
	req := kmsg.NewPtrShareGroupDescribeRequest()
	req.GroupIDs = []string{group}
	resp, err := req.RequestWith(ctx, cl)
	if err == nil && len(resp.Groups) > 0 {
		err = tool.Answer(resp.Groups[0].ErrorCode, resp.Groups[0].ErrorMessage)
	}
	switch {
	case err != nil && tool.TooOld(err):
		return errors.New(
			tool.Advice("The brokers do not support share groups. kafka-features.sh describe must show share.version 1 or higher."))
	// Check the message too, because a group that does not exist yet has the same error code.
	case errors.Is(err, kerr.GroupIDNotFound) && strings.Contains(err.Error(), "is not a share group"):
		return fmt.Errorf(
			tool.Advice("Group %s is not a share group. Give --group another name; kafka-groups.sh --list shows the names in use."), group)
	}
	return nil
}
