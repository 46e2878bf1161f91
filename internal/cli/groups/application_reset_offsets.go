package groups

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"gregor/internal/cli/client"
	"gregor/internal/protocol/ident"
)

type partitionOffsets = map[ident.TopicPartition]int64

// applicationOffsets holds the offsets to which a Kafka Streams application is to be reset.
type applicationOffsets struct {
	group            string
	starts, ends     partitionOffsets // the log start and end offsets
	planned          partitionOffsets
	hasMissingTopics bool
	text             strings.Builder // buffered output, printed after all planning has succeeded
}

func (p *applicationOffsets) addLine(format string, args ...any) {
	fmt.Fprintf(&p.text, format+"\n", args...)
}

func (f *applicationReset) planOffsets(ctx context.Context, c *groupsClient, topics []string) (*applicationOffsets, error) {
	p := &applicationOffsets{group: f.id.Value(), starts: partitionOffsets{}, ends: partitionOffsets{}, planned: partitionOffsets{}}
	inputTopics := topicsIn(f.input)
	found := p.findTopics(inputTopics, topicsIn(f.intermediate), topics)
	props, err := f.connection.Properties()
	if err != nil {
		return nil, err
	}
	if err := p.fetchBounds(ctx, c, found, props); err != nil {
		return nil, err
	}
	var input, intermediate []ident.TopicPartition
	for _, tp := range ident.SortedPartitions(p.ends) {
		if slices.Contains(inputTopics, tp.Topic) {
			input = append(input, tp)
		} else {
			intermediate = append(intermediate, tp)
		}
	}
	if len(input) > 0 {
		p.addLine("Following input topics offsets will be reset to (for consumer group %s)", p.group)
		if err := f.planInput(ctx, c, p, input, props); err != nil {
			return nil, err
		}
	}
	for _, tp := range input {
		p.addLine("Topic: %s Partition: %d Offset: %d", tp.Topic, tp.Partition, p.planned[tp])
	}
	if len(intermediate) > 0 {
		p.addLine("Following intermediate topics offsets will be reset to end (for consumer group %s)", p.group)
	}
	for _, tp := range intermediate {
		p.addLine("Topic: %s", tp.Topic)
	}
	p.moveTo(p.ends, intermediate)
	return p, nil
}

// findTopics returns the input and intermediate topics that exist. It lists the missing ones in the
// tool's output.
func (p *applicationOffsets) findTopics(input, intermediate, existing []string) (found []string) {
	if len(input)+len(intermediate) == 0 {
		p.addLine("No input or intermediate topics specified. Skipping seek.")
	}
	if len(intermediate) > 0 {
		p.addLine("WARN: `--intermediate-topics` is deprecated and will be removed in a future release")
	}
	if len(input) > 0 {
		p.addLine("Reset-offsets for input topics [%s]", strings.Join(input, ", "))
	}
	if len(intermediate) > 0 {
		p.addLine("Seek-to-end for intermediate topics [%s]", strings.Join(intermediate, ", "))
	}
	find := func(kind, label string, topics []string) {
		var missing []string
		for _, topic := range topics {
			if slices.Contains(existing, topic) {
				found = append(found, topic)
			} else {
				missing = append(missing, label+topic)
			}
		}
		if len(missing) > 0 {
			p.hasMissingTopics = true
			p.addLine("Following %s topics are not found, skipping them\n%s", kind, strings.Join(missing, "\n"))
		}
	}
	find("input", "Topic: ", input)
	find("intermediate", "Topic:", intermediate)
	return sortedSet(found)
}

func (p *applicationOffsets) fetchBounds(ctx context.Context, c *groupsClient, topics []string, props map[string]string) error {
	partitions, err := c.expandTopics(ctx, topics, true)
	if err != nil {
		return err
	}
	if err := fill(ctx, c.ListStartOffsets, partitions, p.starts); err != nil {
		return err
	}
	if strings.EqualFold(strings.TrimSpace(props["isolation.level"]), "read_committed") {
		return fill(ctx, c.ListCommittedOffsets, partitions, p.ends)
	}
	return fill(ctx, c.ListEndOffsets, partitions, p.ends)
}

func (f *applicationReset) planInput(
	ctx context.Context, c *groupsClient, p *applicationOffsets, input []ident.TopicPartition, props map[string]string,
) error {
	switch {
	case f.toOffset.Seen():
		for _, tp := range input {
			p.moveNear(f.toOffset.Int64(), tp)
		}
	case f.toLatest.Seen():
		p.moveTo(p.ends, input)
	case f.shiftBy.Seen():
		if err := p.moveToCurrent(ctx, c, props["auto.offset.reset"], input); err != nil {
			return err
		}
		for _, tp := range input {
			current := p.planned[tp]
			p.moveNear(current+min(f.shiftBy.Int64(), math.MaxInt64-current), tp)
		}
	case f.toDatetime.Seen(), f.byDuration.Seen():
		at, err := resetTime(f.toDatetime, f.byDuration)
		if err != nil {
			return err
		}
		return p.moveToTime(ctx, c, at, input)
	case f.fromFile.Seen():
		return p.moveByFile(f.fromFile.Value(), input)
	default:
		p.moveTo(p.starts, input)
	}
	return nil
}

func (p *applicationOffsets) moveTo(offsets partitionOffsets, partitions []ident.TopicPartition) {
	for _, tp := range partitions {
		p.planned[tp] = offsets[tp]
	}
}

// moveNear plans to reset a partition to offset. If offset is at or beyond the start or the end of
// the log, it uses that bound and prints a remark, as Kafka's tool does.
func (p *applicationOffsets) moveNear(offset int64, tp ident.TopicPartition) {
	switch {
	case offset >= p.ends[tp]:
		p.addLine("New offset (%d) is higher than latest offset. Value will be set to %d", offset, p.ends[tp])
		offset = p.ends[tp]
	case offset <= p.starts[tp]:
		p.addLine("New offset (%d) is lower than earliest offset. Value will be set to %d", offset, p.starts[tp])
		offset = p.starts[tp]
	}
	p.planned[tp] = offset
}

// moveToCurrent plans to keep the group's committed offsets. For a partition without one, it plans
// the offset that auto.offset.reset selects.
func (p *applicationOffsets) moveToCurrent(
	ctx context.Context, c *groupsClient, autoOffsetReset string, partitions []ident.TopicPartition,
) error {
	reset, err := client.ParseReset(autoOffsetReset)
	if err != nil {
		return err
	}
	committed, err := c.committed(ctx, p.group)
	if err != nil {
		return err
	}
	var uncommitted []ident.TopicPartition
	for _, tp := range partitions {
		if offset, ok := committed[tp]; ok {
			p.planned[tp] = offset
		} else {
			uncommitted = append(uncommitted, tp)
		}
	}
	switch {
	case len(uncommitted) == 0:
	case reset.Kind == "earliest":
		p.moveTo(p.starts, uncommitted)
	case reset.Kind == "latest":
		p.moveTo(p.ends, uncommitted)
	case reset.Kind == "by_duration":
		return p.moveToTime(ctx, c, time.Now().Add(-reset.Ago), uncommitted)
	default:
		return fmt.Errorf("%s has no committed offset to shift, and auto.offset.reset is none. Use --to-offset.", uncommitted[0])
	}
	return nil
}

func (p *applicationOffsets) moveToTime(ctx context.Context, c *groupsClient, at time.Time, partitions []ident.TopicPartition) error {
	listed, err := c.ListOffsetsAfterMilli(ctx, at.UnixMilli(), topicsOf(partitions)...)
	if err != nil {
		return err
	}
	for _, tp := range partitions {
		o, ok := listed.Lookup(tp.Topic, tp.Partition)
		switch {
		case !ok:
			return &missingPartition{tp}
		case o.Err != nil:
			return &groupError{err: o.Err}
		case o.Timestamp < 0 || o.Offset >= p.ends[tp]:
			p.addLine("Partition %d from topic %s is empty, without a committed record. Falling back to latest known offset.",
				tp.Partition, tp.Topic)
			p.planned[tp] = p.ends[tp]
		default:
			p.planned[tp] = o.Offset
		}
	}
	return nil
}

func (p *applicationOffsets) moveByFile(path string, partitions []ident.TopicPartition) error {
	lines, err := readPlan(path, []string{p.group})
	if err != nil {
		return err
	}
	for _, line := range lines {
		tp := ident.TopicPartition{Topic: line.Topic, Partition: line.Partition}
		if line.Group != p.group {
			continue
		}
		if !slices.Contains(partitions, tp) {
			return fmt.Errorf("%s has an offset for %s, which is not a partition of --input-topics. Remove the line, or add the topic.",
				path, tp)
		}
		p.moveNear(line.Offset, tp)
	}
	for _, tp := range partitions {
		if _, ok := p.planned[tp]; !ok {
			return fmt.Errorf("%s has no offset for %s. Add a line for each partition of --input-topics.", path, tp)
		}
	}
	return nil
}

// commit prints the plan, and carries it out unless this is a dry run.
func (p *applicationOffsets) commit(ctx context.Context, c *groupsClient) error {
	fmt.Fprint(c.io.Out, p.text.String())
	if len(p.planned) == 0 {
		return nil
	}
	if !c.io.DryRun {
		var lines []plannedOffset
		for tp, offset := range p.planned {
			lines = append(lines, plannedOffset{p.group, tp.Topic, tp.Partition, offset})
		}
		if err := c.commitPlan(ctx, p.group, lines); err != nil {
			return fmt.Errorf("Resetting offsets failed, so no topic was deleted: %w", err)
		}
	}
	fmt.Fprintln(c.io.Out, "Done.")
	return nil
}
