package groups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kerr"
)

func (f *streamsTool) runDelete(ctx context.Context, c *groupsClient) error {
	groups, d, err := f.deletable(ctx, c, "java.lang.IllegalArgumentException: Group '%s' does not exist or is not a streams group.")
	if err != nil {
		return err
	}
	// Look up the internal topics first, because their list is deleted together with the group.
	internal := map[string][]string{}
	if f.allInternalTopics.Seen() {
		for _, group := range groups {
			g, err := c.describeStreamsGroup(ctx, group, false)
			if err != nil {
				return err
			}
			internal[group] = g.ownTopics(c, g.InternalTopics)
		}
	}
	if err := d.run(ctx, c, groups); err != nil {
		return err
	}
	var cleaned, failures []string
	for _, group := range d.deleted {
		failed, err := c.deleteTopics(ctx, internal[group])
		for _, topic := range failed {
			fmt.Fprintln(c.io.Out, "Failed to delete internal topic: "+topic)
		}
		if err != nil {
			failures = append(failures, fmt.Sprintf("* Internal topics of the streams group '%s' could not be deleted due to: %s\n",
				group, tool.JavaError(err, nil)))
		} else if len(internal[group]) > 0 {
			cleaned = append(cleaned, group)
		}
	}
	d.print(c.io, f.kind, ".")
	if len(cleaned) > 0 {
		fmt.Fprintf(c.io.Out, "Deletion of associated internal topics of the streams groups (%s) was successful.\n", quoted(cleaned))
	}
	if len(failures) > 0 {
		fmt.Fprint(c.io.Out, "Deletion of some associated internal topics failed:\n", strings.Join(failures, ""))
	}
	return nil
}

// deleteAfterReset deletes the internal topics that the command line names.
func (f *streamsTool) deleteAfterReset(ctx context.Context, c *groupsClient, g streamsGroup) error {
	topics := f.internalTopic.Values()
	if f.allInternalTopics.Seen() {
		topics = slices.Concat(topics, g.InternalTopics)
	}
	_, err := c.deleteTopics(ctx, g.ownTopics(c, sortedSet(topics)))
	failed := "Deleting internal topics for group '" + g.Group + "' failed "
	switch {
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		printGroupError(c.io, failed+"because the topics do not exist.")
	case tool.IsBrokerAnswer(err):
		printGroupError(c.io, failed+"due to "+tool.JavaError(err, nil))
	default:
		return err
	}
	return nil
}

// internalSuffix matches the endings of the internal topic names of Kafka Streams. These names
// start with the application id.
var internalSuffix = regexp.MustCompile(
	`-(changelog|repartition|subscription-(registration|response)-topic|KTABLE-FK-JOIN-SUBSCRIPTION-(REGISTRATION|RESPONSE)-\d+-topic)$`)

// ownTopics returns the topics whose names show that the application created them, and warns about
// the rest. A member can declare any topic as internal, which must not trick an operator into
// deleting that topic.
func (g streamsGroup) ownTopics(c *groupsClient, topics []string) []string {
	var own []string
	for _, topic := range topics {
		if strings.HasPrefix(topic, g.Group+"-") && internalSuffix.MatchString(topic) && !slices.Contains(g.InputTopics, topic) {
			own = append(own, topic)
			continue
		}
		c.fail(fmt.Sprintf(
			"The internal topic '%s' is not inferred as internal and thus will not be deleted with the group '%s'.", topic, g.Group))
	}
	return own
}

// deleteTopics deletes topics. It returns the topics that could not be deleted, and the first
// error.
func (c *groupsClient) deleteTopics(ctx context.Context, topics []string) (failed []string, err error) {
	if len(topics) == 0 {
		return nil, nil
	}
	results, err := c.DeleteTopics(ctx, topics...)
	if err != nil {
		c.failed = true
		return topics, err
	}
	for _, topic := range topics {
		if refused := results[topic].Err; refused != nil {
			failed, err = append(failed, topic), cmp.Or(err, refused)
			c.noteDeletion(refused)
		}
	}
	return failed, err
}
