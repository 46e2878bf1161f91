package create

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"gregor/internal/admin/spec"
	"gregor/internal/backup/archive"
	"gregor/internal/base/selection"
	"gregor/internal/base/words"
	"gregor/internal/metadata/backupwire"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
	"gregor/internal/tiered/admin"
)

// visibleTopics is the selection of a user who may not see all topics. Such a generation must not
// pass for one of the whole cluster.
const visibleTopics = ".*"

// describe returns the generation of a cut, with the settings, but still without the positions.
// spoiled says that the topics have changed since the cut.
func (r *run) describe(ctx context.Context, c *cut) (g *archive.Generation, spoiled, _ error) {
	inCut := func(topic string) bool { return c.view.Topics[topic] != nil }
	reading, err := spec.Read(ctx, r.Client, spec.ReadOptions{Topics: inCut, Effective: true})
	if err != nil {
		return nil, nil, err
	}
	g = &archive.Generation{
		ClusterID: c.view.ClusterID, At: c.at, Selection: r.Topics, SchemasTopic: r.schemasTopic, Description: reading.Cluster,
	}
	g.Description.Topics = nil
	if r.Topics == "" && reading.HidesTopics() && !r.SeesAllTopics {
		g.Selection = visibleTopics
	}
	for _, m := range reading.Missing {
		switch {
		case m.Kind == spec.Secret && m.Topic == "": // See addSecrets.
		case m.Kind == spec.Secret:
			g.Missing = append(g.Missing, fmt.Sprintf("The backup lacks secret or unknown settings: %s.", m.Reason))
		case m.Topic != "" && r.selected.Matches(m.Topic):
			// A restore without them could apply a retention that deletes the records.
			return nil, nil, fmt.Errorf("%s cannot be read: %s. Correct that, or leave the topic out with --exclude", m.What, m.Reason)
		case m.Topic != "":
			r.lacksSchemas = true
		default:
			g.Missing = append(g.Missing, fmt.Sprintf("The backup lacks %s: %s.", m.What, m.Reason))
			g.IsIncomplete = r.Topics == ""
		}
	}
	described := map[string]spec.Topic{}
	for _, t := range reading.Topics {
		described[t.Name] = t
	}
	for _, name := range slices.Sorted(maps.Keys(c.view.Topics)) {
		t, isDescribed := described[name]
		if !r.selects(name) {
			continue
		}
		if !isDescribed {
			spoiled = fmt.Errorf("topic %s was deleted during the backup", name)
			continue
		}
		saved := c.topic(t)
		g.SetInherited(saved, reading.Inherited[name])
		g.Topics = append(g.Topics, saved)
	}
	var names []string
	for _, t := range g.Topics {
		names = append(names, t.Name)
	}
	if err := selection.NoMatch("topic", r.selected.Unmatched(names)); err != nil && spoiled == nil {
		return nil, nil, fmt.Errorf("nothing was saved, because %w", err)
	}
	if slices.ContainsFunc(reading.Missing, func(m spec.Missing) bool { return m.Part == spec.Users }) {
		// The permission that lists the users also lists all groups.
		g.Missing = append(g.Missing, "The backup lacks any groups that are hidden from the user: the user needs Describe on the cluster.")
	}
	if len(r.restoring) > 0 {
		g.Missing = append(g.Missing, fmt.Sprintf("The backup lacks %s, whose restore has not ended.",
			words.SomeNamed("topic", r.restoring, shownNames)))
	}
	if r.lacksSchemas {
		g.IsIncomplete = true
		g.Missing = append(g.Missing,
			"The schemas are missing, because the user needs Read and DescribeConfigs on topic "+r.schemasTopic+".")
	}
	return g, spoiled, r.addSecrets(ctx, g, reading)
}

// topic returns a topic with the offsets of the cut.
func (c *cut) topic(described spec.Topic) *archive.Topic {
	listed := c.view.Topics[described.Name]
	t := &archive.Topic{Topic: described, ID: listed.ID}
	t.Partitions = listed.Partitions
	for i, leader := range listed.Leaders {
		p := ident.TopicPartition{Topic: t.Name, Partition: int32(i)}
		// The start is that of another topic if this one was created again a moment ago.
		t.Logs = append(t.Logs, archive.Partition{Start: min(c.starts[p], c.ends[p]), End: c.ends[p], LeaderEpoch: leader.Epoch})
	}
	return t
}

// addSecrets adds the users and the secret settings, or says why they are missing.
func (r *run) addSecrets(ctx context.Context, g *archive.Generation, reading *spec.Reading) error {
	var secrets *backupwire.Secrets
	var reason string
	err := request.Retry(ctx, admin.RetryTimeout, func() (err error) {
		if r.Archive.Encrypts() {
			secrets, err = r.Secrets(ctx)
		}
		return err
	})
	switch {
	case !r.Archive.Encrypts():
		reason = "the backup is not encrypted"
	case errors.Is(err, backupwire.ErrNotSuperUser):
		reason = "only a super user may read them"
	case errors.Is(err, backupwire.ErrUnsupported):
		reason = "the brokers do not reveal them"
	case err != nil:
		return fmt.Errorf("the users cannot be read: %w", err)
	default:
		g.Secrets, err = r.Archive.SealSecrets(secrets)
		return err
	}
	mayHaveSome := slices.ContainsFunc(reading.Missing, func(m spec.Missing) bool {
		return m.Kind == spec.Secret && m.Topic == "" || m.Part == spec.Users
	})
	if mayHaveSome || len(reading.Users) > 0 {
		g.Missing = append(g.Missing, "The passwords of users and the secret settings are missing, because "+reason+".")
	}
	return nil
}
