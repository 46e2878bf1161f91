package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"gregor/internal/base/selection"
	"gregor/internal/metadata"
	"gregor/internal/mirror"
	"gregor/internal/mirror/copier"
	"gregor/internal/mirror/source"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
)

// Probe checks that this broker can read all that the mirror would copy. It changes nothing. The
// error names what to correct or to grant. reversed has the topics of this cluster that are about
// to follow the source.
func (f *Follower) Probe(ctx context.Context, reversed []string) (*mirror.Probe, error) {
	r := &round{Follower: f, isComplete: true, reversed: map[string]bool{}}
	for _, name := range reversed {
		r.reversed[name] = true
	}
	if !r.survey(ctx) {
		return nil, errors.New(r.Errors[0])
	}
	if r.view.ClusterID == f.target.Image().ClusterID() {
		return nil, errors.New("the source is this cluster itself; correct --source or --bootstrap-server")
	}
	r.Errors = nil // A topic that is just being created is no reason to fail.
	// A topic that the user may no longer read must not keep an update from leaving that topic out.
	topics := slices.DeleteFunc(slices.Concat(r.added, r.following), func(t *source.Topic) bool { return !r.topics.Matches(t.Name) })
	probe := &mirror.Probe{ClusterID: r.view.ClusterID, TakenTopics: r.TakenTopics}
	for _, t := range topics {
		probe.Topics = append(probe.Topics, t.SourceTopic)
	}
	for some := range slices.Chunk(topics, topicsAtOnce) {
		r.describe(ctx, some)
	}
	if len(r.Errors) > 0 {
		return nil, errors.New(r.Errors[0])
	}
	if _, areKnown := r.readACLs(ctx); !areKnown {
		return nil, errors.New(r.Errors[0])
	}
	probe.MayOpenCopies = !r.isSourceOpen && r.target.opensUnguarded()
	probe.OpensCopies = !r.isSourceOpen && !r.target.HasACLs
	err := cmp.Or(r.probeTopics(ctx, probe), r.probeReads(ctx, topics), r.probeGroups(ctx, probe), r.probeSchemas(ctx))
	if err != nil {
		return nil, err
	}
	return probe, nil
}

// probeTopics notes the entries that match no topic, and finds topics that the user may not
// describe. The source leaves those out of its list, but refuses a question about a name, whether
// or not the topic exists.
func (r *round) probeTopics(ctx context.Context, probe *mirror.Probe) error {
	var visible []string
	for name, t := range r.view.Topics {
		if !t.IsInternal {
			visible = append(visible, name)
		}
	}
	probe.UnmatchedTopics = r.topics.Unmatched(visible)
	for _, name := range unseenNames(r.topics, visible) {
		if metadata.ValidateTopicName(name) != nil {
			name = ident.ProbeTopic
		}
		view, err := r.source.Describe(ctx, name)
		if err != nil {
			return err
		}
		if t := view.Topics[name]; t != nil && request.IsDenial(t.Err) {
			return fmt.Errorf("the source refuses the mirror's user; grant it Read and DescribeConfigs on the topics that match %s",
				r.mirror.Topics)
		}
	}
	return nil
}

// unseenNames returns a name for each alternative of a selection that matches none of the visible
// names. It is the text with which all matches of the alternative begin, or a made-up name.
func unseenNames(selected selection.Selection, visible []string) (names []string) {
	var alternatives []string
	for _, entry := range selected.Entries() {
		if strings.ContainsAny(entry, "([") {
			alternatives = append(alternatives, entry)
		} else {
			alternatives = append(alternatives, strings.Split(entry, "|")...)
		}
	}
	for _, text := range alternatives {
		whole, err := regexp.Compile("^(?:" + text + ")$")
		if err != nil || slices.ContainsFunc(visible, whole.MatchString) {
			continue
		}
		name, _ := regexp.MustCompile(text).LiteralPrefix()
		if metadata.ValidateTopicName(text) == nil {
			name = text // A dot in such a name is meant as a dot.
		}
		names = append(names, cmp.Or(name, ident.ProbeTopic))
	}
	return names
}

// probeReads fetches from each leader of the source, at least one partition of each topic.
func (r *round) probeReads(ctx context.Context, topics []*source.Topic) error {
	byLeader := map[int32][]copier.Position{}
	for _, t := range topics {
		isAsked := false
		for partition, leader := range t.Leaders {
			if leader.ID >= 0 && (!isAsked || byLeader[leader.ID] == nil) {
				key := copier.Key{Topic: t.Name, TopicID: ident.UUID(t.ID), Partition: int32(partition)}
				// The offset is out of range, so the source checks the permission and sends no
				// record.
				byLeader[leader.ID] = append(byLeader[leader.ID], copier.Position{Key: key, Offset: 1 << 62, LastEpoch: -1})
				isAsked = true
			}
		}
	}
	for leader, positions := range byLeader {
		stream, err := r.source.Open(ctx, leader)
		if err != nil {
			return fmt.Errorf("broker %d of the source: %w", leader, err)
		}
		resp, err := stream.Read(ctx, copier.Request{Set: positions, MaxBytes: 1, PartitionBytes: 1})
		stream.Close()
		if err != nil {
			return err
		}
		for _, part := range resp.Parts {
			if part.Err != nil && !request.IsTransient(part.Err) {
				return part.Err
			}
		}
	}
	return nil
}

// chooseGroups ends the error for groups that the mirror's user may not describe.
const chooseGroups = "or say which groups to copy with --groups, --exclude-groups or --no-groups"

// probeGroups is like probeTopics, for groups.
func (r *round) probeGroups(ctx context.Context, probe *mirror.Probe) error {
	if r.groups == nil {
		return nil
	}
	listed := takeCensus(ctx, r.atSource, r.view.Brokers, r.sourceQuery())
	for _, g := range listed.groups {
		// A user who may describe the cluster sees all groups, but not their offsets.
		if request.IsDenial(g.Err) {
			return fmt.Errorf("%w, %s", g.Err, chooseGroups)
		}
	}
	if len(listed.errs) == 0 {
		probe.UnmatchedGroups = r.groups.Unmatched(namesOf(listed.groups))
	}
	return r.checkHiddenGroups(ctx, listed.groups)
}

// checkHiddenGroups returns an error if the source may hide selected groups from the mirror's user.
// Their offsets would be left behind in silence.
func (r *round) checkHiddenGroups(ctx context.Context, visible []source.Group) error {
	if r.groups == nil {
		return nil
	}
	asked := unseenNames(*r.groups, namesOf(visible))
	// Some visible groups do not show that all are visible.
	if r.groups.HasAll() && !r.listsAllGroups {
		asked = []string{ident.ProbeTopic}
	}
	for _, name := range asked {
		if request.IsDenial(r.mayDescribe(ctx, name)) {
			return fmt.Errorf("the source refuses the mirror's user; grant it Describe on the groups that match %s, %s",
				r.mirror.Groups, chooseGroups)
		}
	}
	return nil
}

func namesOf(groups []source.Group) (names []string) {
	for _, g := range groups {
		names = append(names, g.Name)
	}
	return names
}

// probeSchemas refuses to mix the source's schemas with others, which have the same ids.
func (r *round) probeSchemas(ctx context.Context) error {
	topic := r.target.schemasTopic()
	if slices.Contains(r.taken, topic) {
		return fmt.Errorf("this cluster has schemas of its own in topic %s, whose ids mean other schemas at the source. "+
			"Use a cluster without schemas, or leave that topic out with --exclude", topic)
	}
	if !r.importsSchemas() {
		return nil
	}
	image := r.target.Image()
	for _, name := range metadata.MirrorNames(image.Config(metadata.BrokerConfig, "")) {
		if other := image.Mirror(name); name != r.mirror.Name && other != nil && other.State != metadata.MirrorEnded && HasRegistry(other) {
			return fmt.Errorf("mirror %s already imports schemas into this cluster; remove %s from the source's settings",
				name, registryKey)
		}
	}
	return r.imports.Check(ctx)
}

const registryKey = "schema.registry.url"

// HasRegistry reports whether the settings of a mirror name a registry to import from.
func HasRegistry(m *metadata.Mirror) bool { return m.Client[registryKey] != "" }
