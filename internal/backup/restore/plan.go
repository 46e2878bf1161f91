package restore

import (
	"context"
	"fmt"
	"slices"
	"time"

	"gregor/internal/admin/spec"
	"gregor/internal/backup/archive"
	"gregor/internal/base/selection"
	"gregor/internal/base/words"
	"gregor/internal/metadata"
	"gregor/internal/metadata/backupwire"
	"gregor/internal/mirror/copier"
	"gregor/internal/tiered/admin"
)

// shownNames limits the names in a sentence.
const shownNames = 5

// Options say what to restore.
type Options struct {
	Client  admin.Client
	Archive *archive.Archive
	// At chooses the last generation up to that time. If it is zero, [choose] picks one.
	At time.Time
	// Cluster, if not empty, is the id of the cluster whose generations count.
	Cluster string
	// Topics is an expression that selects topics by their whole names. "" restores the whole
	// cluster.
	Topics string
	// As is another name for the only selected topic.
	As       string
	Replicas int16             // 0 keeps each topic's replication factor
	Settings map[string]string // overrides for every topic
	// Expired says what happens to the records that are older than their topic's retention.
	Expired                      Expired
	NoOffsets, NoSchemas, NoACLs bool
	// WithAccess restores the users, ACLs, quotas and settings also into a cluster that is in use.
	WithAccess bool
}

// Plan is what a restore would do.
type Plan struct {
	Cluster string    `json:"cluster"`
	At      time.Time `json:"at"`
	// Topics begins with that of the schemas, if it is restored.
	Topics []*Topic `json:"topics"`
	Groups int      `json:"groups"`
	// Added counts what the cluster lacks besides topics, and Secrets its credentials and secret
	// settings.
	Added   spec.Counts `json:"added"`
	Secrets int         `json:"secrets"`
	Notes   []string    `json:"notes"`
	// Obstacles say why the plan cannot be carried out.
	Obstacles []string `json:"obstacles"`

	o           Options
	generation  *archive.Generation
	description spec.Cluster
	secrets     *backupwire.Secrets
	requestSize copier.SharedSize
}

// Topic is a topic to restore.
type Topic struct {
	Name       string `json:"name"`
	Partitions int32  `json:"partitions"`
	Replicas   int16  `json:"replicas"`
	Offsets    int64  `json:"offsets"`
	SizeBytes  int64  `json:"sizeBytes"`
	// State is what an earlier run has reached, or "".
	State backupwire.State `json:"state,omitempty"`

	saved *archive.Topic
	label string
	// id is zero until the topic exists.
	id       metadata.UUID
	wasBegun bool // by an earlier run
	// isSchemas is set for the topic of the schemas, which may exist without a State.
	isSchemas bool
	// own has the settings with which the topic is created, and effective all that it must end
	// with.
	own, effective map[string]string
	pieces         []archive.Pieces // by partition
	// failure says why the topic stays closed.
	failure error
}

func (p *Plan) note(format string, args ...any) {
	p.Notes = append(p.Notes, fmt.Sprintf(format, args...))
}

func (p *Plan) obstacle(format string, args ...any) {
	p.Obstacles = append(p.Obstacles, fmt.Sprintf(format, args...))
}

// Prepare returns the plan of a restore. It changes nothing.
func Prepare(ctx context.Context, o Options) (*Plan, error) {
	selected, err := selection.Parse(o.Topics)
	if err != nil {
		return nil, err
	}
	cluster, err := readTarget(ctx, o.Client)
	if err != nil {
		return nil, err
	}
	cluster.schemasTopic, cluster.auditTopic = o.Client.OwnTopics(ctx)
	p := &Plan{o: o, Topics: []*Topic{}, Notes: []string{}, Obstacles: []string{}}
	if p.generation, err = p.choose(ctx, cluster, selected.Matches); err != nil {
		return nil, err
	}
	if err := o.Archive.CheckKey(p.generation); err != nil {
		return nil, err
	}
	p.Cluster, p.At = p.generation.ClusterID, p.generation.At
	p.Notes = append(p.Notes, p.generation.Missing...)
	if err := p.planSchemas(ctx, cluster); err != nil {
		return nil, err
	}
	if err := p.planTopics(cluster, selected); err != nil {
		return nil, err
	}
	for _, step := range []func(context.Context, *targetCluster) error{p.planPieces, p.planSettings, p.planGroups, p.planDescription} {
		if err := step(ctx, cluster); err != nil {
			return nil, err
		}
	}
	return p, nil
}

// planTopics adds the selected topics, except that of the schemas.
func (p *Plan) planTopics(target *targetCluster, wanted selection.Selection) error {
	var names []string
	for _, t := range p.generation.Topics {
		names = append(names, t.Name)
	}
	if err := selection.NoMatch("topic of this generation", wanted.Unmatched(names)); err != nil {
		p.obstacle("The selection cannot be restored: %v.", err)
	}
	selected := selectedIn(p.generation, wanted.Matches)
	if p.o.As != "" && len(selected) != 1 {
		return fmt.Errorf("--as needs exactly one topic, but --topics selects %d", len(selected))
	}
	if p.o.As == target.schemasTopic {
		return fmt.Errorf("--as cannot be %s, because the brokers look for schemas in that topic", p.o.As)
	}
	var taken []string
	for _, saved := range selected {
		t := p.newTopic(saved, target)
		if t.Name == target.auditTopic && len(wanted.Entries()) == 0 {
			p.note("Topic %s is left out, because the cluster writes its own audit log there. Restore it with --topics and --as.", t.Name)
			continue
		}
		if other := target.restores[t.Name].State; t.State == "" && other != "" && other != backupwire.Open {
			p.obstacle("Topic %s is an unfinished restore from another generation. Finish that one, or delete the topic.", t.Name)
			continue
		}
		if t.State == "" && target.Topics[t.Name] != nil {
			taken = append(taken, t.Name)
			continue
		}
		p.Topics = append(p.Topics, t)
	}
	if len(taken) > 0 {
		p.obstacle("The cluster already has %s, and a restore overwrites nothing. Choose other topics with --topics, give one topic a new "+
			"name with --as, or stop the clients and delete what is in the way.", words.SomeNamed("topic", taken, shownNames))
	}
	return nil
}

func selectedIn(g *archive.Generation, matches func(string) bool) []*archive.Topic {
	return slices.DeleteFunc(slices.Clone(g.Topics), func(t *archive.Topic) bool { return t.Name == g.SchemasTopic || !matches(t.Name) })
}

// newTopic returns the entry of a saved topic, with what an earlier run has done for it.
func (p *Plan) newTopic(saved *archive.Topic, target *targetCluster) *Topic {
	t := &Topic{
		Name: saved.Name, Partitions: saved.Partitions, Offsets: saved.Offsets(),
		saved: saved, label: p.generation.Label(saved), isSchemas: saved.Name == p.generation.SchemasTopic,
	}
	if p.o.As != "" && !t.isSchemas {
		t.Name = p.o.As
	}
	if begun := target.restores[t.Name]; begun.Label == t.label {
		t.State = begun.State
		t.id = begun.ID
		t.wasBegun = true
	}
	return t
}

// unfinished returns the topics that are not open yet.
func (p *Plan) unfinished() []*Topic {
	return slices.DeleteFunc(slices.Clone(p.Topics), func(t *Topic) bool { return t.State == backupwire.Open })
}

// planPieces finds the objects of each partition.
func (p *Plan) planPieces(ctx context.Context, _ *targetCluster) error {
	type place struct {
		topic     *Topic
		partition int
	}
	ranges := p.generation.Ranges()
	needed := map[archive.Chain]place{}
	for _, t := range p.unfinished() {
		t.pieces = make([]archive.Pieces, t.Partitions)
		for i := range t.pieces {
			needed[p.generation.ChainOf(t.saved, i)] = place{t, i}
		}
	}
	var lost []string
	cover := func(listed archive.Listed) {
		at := needed[listed.Chain]
		delete(needed, listed.Chain)
		pieces, holes := listed.Pieces.Cover(ranges[listed.Chain])
		at.topic.pieces[at.partition] = pieces
		at.topic.SizeBytes += pieces.SizeBytes()
		for _, hole := range holes {
			lost = append(lost, p.o.Archive.ExplainHole(listed, hole))
		}
	}
	for listed, err := range p.o.Archive.Chains(ctx, p.generation.Entry.Cluster) {
		if err != nil {
			return err
		}
		if _, isNeeded := needed[listed.Chain]; isNeeded {
			cover(listed)
		}
	}
	for chain := range needed {
		cover(archive.Listed{Chain: chain})
	}
	slices.Sort(lost)
	if len(lost) > 0 {
		p.obstacle("The backup is not complete: %s. %s", words.Some(lost, shownNames), lostAdvice)
	}
	return nil
}

const lostAdvice = "Put the objects back, or choose another generation with --at, or other topics with --topics. " +
	"gregor backup verify lists all damage."
