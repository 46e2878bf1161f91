package groups

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/base/javahash"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kadm"
)

func (f *applicationReset) run(ctx context.Context, io tool.IO) error {
	if err := f.check(io); err != nil {
		return err
	}
	ctx, cl, done, err := f.connection.Dial(ctx, io)
	if err != nil {
		return err
	}
	defer done()
	err = f.reset(ctx, &groupsClient{Client: kadm.NewClient(cl), kafka: cl, io: io})
	if err == nil || errors.As(err, new(*tool.ExitError)) {
		return err
	}
	return errors.New("ERROR: " + tool.Explain(err))
}

// reset resets the application's offsets and deletes its internal topics. It plans all changes
// before making any, so that an invalid option cannot leave the application partly reset.
func (f *applicationReset) reset(ctx context.Context, c *groupsClient) error {
	members, err := c.applicationMembers(ctx, f.id.Value())
	if err != nil {
		return err
	}
	if len(members.list) > 0 && !f.force.Seen() {
		return members.activeError()
	}
	listed, err := client.AllTopics(ctx, c.kafka)
	if err != nil {
		return err
	}
	var topics []string
	for _, t := range listed {
		if !t.IsInternal {
			topics = append(topics, *t.Topic)
		}
	}
	javahash.Sort(topics, func(name string) string { return name })
	internal, err := f.topicsToDelete(ctx, c, topics)
	if err != nil {
		return err
	}
	plan, err := f.planOffsets(ctx, c, topics)
	if err != nil {
		return err
	}

	if err := members.remove(ctx, c); err != nil {
		return err
	}
	if c.io.DryRun {
		fmt.Fprintln(c.io.Out, "----Dry run displays the actions which will be performed when running Streams Reset Tool----")
	}
	if err := plan.commit(ctx, c); err != nil {
		return err
	}
	if err := f.deleteInternal(ctx, c, internal); err != nil {
		return err
	}
	return tool.FailIf(plan.hasMissingTopics)
}

// topicsToDelete chooses the application's internal topics among those of the cluster.
func (f *applicationReset) topicsToDelete(ctx context.Context, c *groupsClient, topics []string) ([]string, error) {
	ofUser := slices.Concat(topicsIn(f.input), topicsIn(f.intermediate))
	var inferred []string
	for _, topic := range topics {
		if strings.HasPrefix(topic, f.id.Value()+"-") && internalSuffix.MatchString(topic) && !slices.Contains(ofUser, topic) {
			inferred = append(inferred, topic)
		}
	}
	if !f.internal.Seen() {
		return f.withoutTopicsOfOthers(ctx, c, inferred)
	}
	named := topicsIn(f.internal)
	for _, topic := range named {
		if !slices.Contains(inferred, topic) {
			return nil, fmt.Errorf("java.lang.IllegalArgumentException: Invalid topic specified in the --internal-topics option. "+
				"%s is not an internal topic of %s, so nothing was changed. --dry-run without --internal-topics lists them.",
				topic, f.id.Value())
		}
	}
	return named, nil
}

// withoutTopicsOfOthers removes the topics of other applications whose ids start with this
// application's id. Kafka's tool checks only the prefix, so resetting "billing" would also delete
// billing-v2-totals-changelog, the state of "billing-v2". The other applications are detected by
// their groups.
func (f *applicationReset) withoutTopicsOfOthers(ctx context.Context, c *groupsClient, topics []string) ([]string, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	groups, err := ListAll(ctx, c.kafka, nil, nil)
	if err != nil {
		return nil, err
	}
	var own []string
	for _, topic := range topics {
		i := slices.IndexFunc(groups, func(g Listing) bool {
			return len(g.Group) > len(f.id.Value()) && couldHaveCreated(g.Group, topic)
		})
		if i < 0 {
			own = append(own, topic)
			continue
		}
		fmt.Fprintf(c.io.Err,
			"WARN The topic %s is kept, because it may belong to the application %s. If it belongs to %s, name it with --internal-topics.\n",
			topic, groups[i].Group, f.id.Value())
	}
	return own, nil
}

// couldHaveCreated reports whether topic is named like an internal topic of the given Kafka Streams
// application. Such a name always has a store or operation name between the application id and the
// suffix.
func couldHaveCreated(application, topic string) bool {
	rest, ok := strings.CutPrefix(topic, application+"-")
	return ok && (internalSuffix.MatchString(rest) || strings.HasPrefix(rest, "KTABLE-FK-JOIN-"))
}

func (f *applicationReset) deleteInternal(ctx context.Context, c *groupsClient, topics []string) error {
	chosen := "inferred"
	if f.internal.Seen() {
		chosen = "specified"
	}
	fmt.Fprintf(c.io.Out, "Deleting %s internal topics [%s]\n", chosen, strings.Join(topics, ", "))
	if !c.io.DryRun {
		failed, err := c.deleteTopics(ctx, sortedSet(topics))
		for _, topic := range failed {
			fmt.Fprintln(c.io.Err, "ERROR: deleting topic "+topic)
		}
		if err != nil {
			return &groupError{err: err}
		}
	}
	fmt.Fprintln(c.io.Out, "Done.")
	return nil
}
