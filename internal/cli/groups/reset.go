package groups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/base/when"
	"gregor/internal/cli/tool"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// resetter plans the offset reset of one group, and applies it unless this is a dry run. file is
// the content of --from-file, for all groups.
type resetter func(ctx context.Context, c *groupsClient, group string, file []plannedOffset) ([]plannedOffset, error)

// currentOffsets fetches a group's committed offsets, or a share group's start offsets. A start
// offset that is not yet initialized is -1.
type currentOffsets func(ctx context.Context, group string) (map[ident.TopicPartition]int64, error)

// resetEach runs --reset-offsets for the chosen groups, and prints the plan.
func (f *options) resetEach(ctx context.Context, c *groupsClient, reset resetter, layout func([]plannedOffset) string) error {
	if !anySeen(f.allTopics, f.topic, f.fromFile) {
		return tool.Usagef("One of the reset scopes should be defined: --%s, --%s.", f.allTopics.Name(), f.topic.Name())
	}
	if !tool.ExactlyOne(f.scenarios()...) {
		return tool.Usagef("Option '[reset-offsets]' requires one of the following scenarios: [%s]", tool.Join(f.scenarios(), ", "))
	}
	// A program reads the plan, so all remarks and errors go to standard error.
	result := c.io
	if f.export.Seen() || f.JSON() {
		c.io.Out = c.io.Err
	}
	groups, err := f.chosen(ctx, c)
	if err != nil {
		return err
	}
	var file []plannedOffset
	if f.fromFile.Seen() {
		if file, err = readPlan(f.fromFile.Value(), groups); err != nil {
			return err
		}
	}
	plan := []plannedOffset{}
	for _, group := range groups {
		lines, err := reset(ctx, c, group, file)
		if err != nil {
			return err
		}
		plan = append(plan, lines...)
	}
	return f.printPlan(result, plan, len(groups) == 1 && !f.allGroups.Seen(), layout)
}

func (f *consumerTool) runReset(ctx context.Context, c *groupsClient) error {
	return f.resetEach(ctx, c, f.resetGroup, planTable)
}

func (f *consumerTool) resetGroup(ctx context.Context, c *groupsClient, group string, file []plannedOffset) ([]plannedOffset, error) {
	state, err := c.stateOf(ctx, group)
	if err != nil || !c.mayReset(group, state) {
		return nil, err
	}
	lines, err := f.planGroup(ctx, c, group, file, c.committed)
	if err != nil || !f.execute.Seen() {
		return lines, err
	}
	return lines, c.commitPlan(ctx, group, lines)
}

// mayReset reports whether a group is inactive, so that its offsets may be reset. Otherwise it
// prints an error.
func (c *groupsClient) mayReset(group, state string) bool {
	if !inactive(state) {
		c.fail(fmt.Sprintf("Assignments can only be reset if the group '%s' is inactive, but the current state is %s.", group, state))
	}
	return inactive(state)
}

// stateOf returns a group's state. A nonexistent group counts as Dead, so that its offsets can be
// set.
func (c *groupsClient) stateOf(ctx context.Context, group string) (string, error) {
	described, err := c.describeGroups(ctx, []string{group})
	if errors.Is(err, kerr.GroupIDNotFound) {
		return "Dead", nil
	}
	if err != nil {
		return "", err
	}
	return described[0].State, nil
}

// planGroup works out the new offsets of one group, by topic and partition.
func (f *options) planGroup(
	ctx context.Context, c *groupsClient, group string, file []plannedOffset, current currentOffsets,
) ([]plannedOffset, error) {
	wanted := map[ident.TopicPartition]int64{}
	var err error
	if f.fromFile.Seen() {
		for _, p := range file {
			if p.Group == group {
				wanted[ident.TopicPartition{Topic: p.Topic, Partition: p.Partition}] = p.Offset
			}
		}
		if len(wanted) == 0 {
			c.fail("No reset plan for group " + group + " found.")
			return nil, nil
		}
		err = c.clamp(ctx, wanted)
	} else {
		var partitions []ident.TopicPartition
		if partitions, err = f.resetScope(ctx, c, group, current); err == nil && len(partitions) > 0 {
			err = f.scenario(ctx, c, group, current, partitions, wanted)
		}
	}
	if err != nil {
		return nil, err
	}
	lines := make([]plannedOffset, 0, len(wanted))
	for tp, offset := range wanted {
		lines = append(lines, plannedOffset{group, tp.Topic, tp.Partition, offset})
	}
	slices.SortFunc(lines, func(a, b plannedOffset) int {
		return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return lines, nil
}

// resetScope returns the partitions that --all-topics or --topic names.
func (f *options) resetScope(ctx context.Context, c *groupsClient, group string, current currentOffsets) ([]ident.TopicPartition, error) {
	if !f.allTopics.Seen() {
		return c.expandTopics(ctx, f.topic.Values(), true)
	}
	committed, err := current(ctx, group)
	if err != nil {
		return nil, err
	}
	if len(committed) == 0 {
		fmt.Fprintln(c.io.Err, tool.Cell("WARN The group '"+group+"' has no offsets, so --all-topics resets nothing. "+
			"Check the group's name, or name the topics."))
		c.failed = c.failed || !f.allGroups.Seen()
	}
	return slices.Collect(maps.Keys(committed)), nil
}

// committed returns the group's committed offsets.
func (c *groupsClient) committed(ctx context.Context, group string) (map[ident.TopicPartition]int64, error) {
	responses, err := c.FetchOffsets(ctx, group)
	if err != nil {
		return nil, err
	}
	// A partition whose offset cannot be read must not count as one without an offset, which a
	// reset would move to the end of the log.
	if err := responses.Error(); err != nil {
		return nil, err
	}
	offsets := map[ident.TopicPartition]int64{}
	responses.Each(func(o kadm.OffsetResponse) {
		if o.At >= 0 {
			offsets[ident.TopicPartition{Topic: o.Topic, Partition: o.Partition}] = o.At
		}
	})
	return offsets, nil
}

// expandTopics expands arguments of the form topic or topic:0,1,2 to partitions. A nonexistent
// topic is an error if mustExist is set, and otherwise yields partition -1.
func (c *groupsClient) expandTopics(ctx context.Context, args []string, mustExist bool) ([]ident.TopicPartition, error) {
	var found []ident.TopicPartition
	var whole []string
	for _, arg := range args {
		topic, list, some := strings.Cut(arg, ":")
		if !some {
			whole = append(whole, topic)
			continue
		}
		if strings.Contains(list, ":") || topic == "" || list == "" {
			return nil, tool.Usagef("Invalid topic arg '%s', expected topic name and partitions", arg)
		}
		for _, word := range strings.Split(list, ",") {
			p, err := strconv.ParseInt(word, 10, 32)
			if err != nil {
				return nil, tool.Usagef("Invalid partition '%s' specified in topic arg '%s'", word, arg)
			}
			found = append(found, ident.TopicPartition{Topic: topic, Partition: int32(p)})
		}
	}
	if len(whole) == 0 {
		return found, nil
	}
	topics, err := c.ListTopicsWithInternal(ctx, whole...)
	if err != nil {
		return nil, err
	}
	for _, name := range whole {
		t := topics[name]
		if t.Err != nil {
			if mustExist {
				return nil, &answeredError{tool.KafkaMessage(t.Err, nil)}
			}
			found = append(found, ident.TopicPartition{Topic: name, Partition: -1})
			continue
		}
		for _, p := range t.Partitions.Numbers() {
			found = append(found, ident.TopicPartition{Topic: name, Partition: p})
		}
	}
	return found, nil
}

// scenario stores each partition's new offset in wanted, according to the reset option, such as
// --to-earliest.
func (f *options) scenario(
	ctx context.Context, c *groupsClient, group string, current currentOffsets,
	partitions []ident.TopicPartition, wanted map[ident.TopicPartition]int64,
) error {
	switch {
	case f.toOffset.Seen():
		for _, tp := range partitions {
			wanted[tp] = f.toOffset.Int64()
		}
		return c.clamp(ctx, wanted)
	case f.toEarliest.Seen():
		return fill(ctx, c.ListStartOffsets, partitions, wanted)
	case f.toLatest.Seen():
		return fill(ctx, c.ListEndOffsets, partitions, wanted)
	case f.toDatetime.Seen(), f.byDuration.Seen():
		at, err := resetTime(f.toDatetime, f.byDuration)
		if err != nil {
			return err
		}
		return c.fillAfter(ctx, at, partitions, wanted)
	}
	committed, err := current(ctx, group)
	if err != nil {
		return err
	}
	if f.shiftBy.Seen() {
		for _, tp := range partitions {
			at, ok := committed[tp]
			if !ok {
				return tool.Usagef("Cannot shift offset for partition %s since there is no current committed offset", tp)
			}
			wanted[tp] = at + f.shiftBy.Int64()
		}
		return c.clamp(ctx, wanted)
	}
	// The remaining case is --to-current.
	var none []ident.TopicPartition
	for _, tp := range partitions {
		if at, ok := committed[tp]; ok && at >= 0 {
			wanted[tp] = at
			continue
		}
		none = append(none, tp)
	}
	return fill(ctx, c.ListEndOffsets, none, wanted)
}

// resetTime reads --to-datetime if it is given, and otherwise --by-duration.
func resetTime(toDatetime, byDuration *tool.Flag) (time.Time, error) {
	if !toDatetime.Seen() {
		at, err := when.Ago(byDuration.Value(), time.Now())
		return at, byDuration.Invalid(err)
	}
	at, err := toDatetime.Time(time.Now())
	if err != nil && !strings.Contains(toDatetime.Value(), "T") {
		//nolint:staticcheck // Kafka's words
		return at, fmt.Errorf("Error parsing timestamp. It does not contain a 'T' according to ISO8601 format. %w", err)
	}
	return at, err
}

// fill calls the given ListOffsets function, and stores each partition's offset in the map.
func fill(
	ctx context.Context, list func(context.Context, ...string) (kadm.ListedOffsets, error),
	partitions []ident.TopicPartition, wanted map[ident.TopicPartition]int64,
) error {
	if len(partitions) == 0 {
		return nil
	}
	listed, err := list(ctx, topicsOf(partitions)...)
	if err != nil {
		return err
	}
	for _, tp := range partitions {
		o, ok := listed.Lookup(tp.Topic, tp.Partition)
		if !ok {
			return &missingPartition{tp}
		}
		if o.Err != nil {
			return &groupError{err: o.Err}
		}
		wanted[tp] = o.Offset
	}
	return nil
}

// missingPartition is the error for a requested partition that does not exist.
type missingPartition struct{ ident.TopicPartition }

func (e *missingPartition) Error() string {
	return fmt.Sprintf("The partitions \"%s\" do not exist", e.TopicPartition)
}

func topicsOf(partitions []ident.TopicPartition) []string {
	var topics []string
	for _, tp := range partitions {
		if !slices.Contains(topics, tp.Topic) {
			topics = append(topics, tp.Topic)
		}
	}
	return topics
}

// fillAfter stores in wanted the offset of each partition's first record at or after the given
// time, or the log end offset if there is no such record.
func (c *groupsClient) fillAfter(
	ctx context.Context, at time.Time, partitions []ident.TopicPartition, wanted map[ident.TopicPartition]int64,
) error {
	listed, err := c.ListOffsetsAfterMilli(ctx, at.UnixMilli(), topicsOf(partitions)...)
	if err != nil {
		return err
	}
	var late []ident.TopicPartition
	for _, tp := range partitions {
		o, ok := listed.Lookup(tp.Topic, tp.Partition)
		if !ok {
			return &missingPartition{tp}
		}
		if o.Err != nil {
			return &groupError{err: o.Err}
		}
		wanted[tp] = o.Offset
		// If no record is recent enough, kadm returns the log end offset with a negative timestamp.
		if o.Timestamp < 0 {
			late = append(late, tp)
			fmt.Fprintf(c.io.Out, "\nWarn: Partition %d from topic %s is empty. Falling back to latest known offset.\n",
				tp.Partition, tp.Topic)
		}
	}
	return fill(ctx, c.ListEndOffsets, late, wanted)
}

// clamp limits each offset in wanted to the range between the partition's log start and end
// offsets.
func (c *groupsClient) clamp(ctx context.Context, wanted map[ident.TopicPartition]int64) error {
	var partitions []ident.TopicPartition
	for tp := range wanted {
		partitions = append(partitions, tp)
	}
	starts, ends := map[ident.TopicPartition]int64{}, map[ident.TopicPartition]int64{}
	if err := fill(ctx, c.ListStartOffsets, partitions, starts); err != nil {
		return err
	}
	if err := fill(ctx, c.ListEndOffsets, partitions, ends); err != nil {
		return err
	}
	for tp, offset := range wanted {
		if offset > ends[tp] {
			fmt.Fprintf(c.io.Err, "WARN New offset (%d) is higher than latest offset for topic partition %s. Value will be set to %d\n",
				offset, tp, ends[tp])
			wanted[tp] = ends[tp]
		}
		if offset < starts[tp] {
			fmt.Fprintf(c.io.Err, "WARN New offset (%d) is lower than earliest offset for topic partition %s. Value will be set to %d\n",
				offset, tp, starts[tp])
			wanted[tp] = starts[tp]
		}
	}
	return nil
}

func (c *groupsClient) commitPlan(ctx context.Context, group string, lines []plannedOffset) error {
	offsets := kadm.Offsets{}
	for _, l := range lines {
		offsets.AddOffset(l.Topic, l.Partition, l.Offset, -1)
	}
	if len(offsets) == 0 {
		return nil
	}
	results, err := c.CommitOffsets(ctx, group, offsets)
	if err != nil {
		return err
	}
	// GROUP_ID_NOT_FOUND here means that the group id belongs to a share group.
	if errors.Is(results.Error(), kerr.GroupIDNotFound) {
		return &answeredError{notAltered(partitionsOf(lines))}
	}
	if err := results.Error(); err != nil {
		return &groupError{err: err}
	}
	return nil
}
