package follow

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"gregor/internal/base/selection"
	"gregor/internal/base/words"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/mirror"
	"gregor/internal/mirror/schemas"
	"gregor/internal/mirror/source"
	"gregor/internal/protocol/request"
	"gregor/internal/registry/rest"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// requestTimeout limits each request to either cluster, so that a silent broker does not hold
	// up the rest of a round for long.
	requestTimeout = 15 * time.Second
	// namesShown is how many topics or groups a message names, and mostMessages how many errors or
	// warnings a round keeps.
	namesShown   = 5
	mostMessages = 20
)

// Target is this cluster.
type Target struct {
	// Client reaches the brokers. A request to any broker must be answered only after its change is
	// in Image.
	Client mirror.Client
	Image  func() *metadata.Image
	Config func() *config.Values
	// HasStore is set if the broker has tiered storage, and HasACLs if it has an authorizer.
	HasStore, HasACLs bool
	// Schemas is the store of the schema registry, and SchemasTopic returns the request with which
	// the registry would create its topic.
	Schemas      rest.Store
	SchemasTopic func(name string) kmsg.CreateTopicsRequestTopic
}

func (t *Target) to(broker int32) kmsg.Requestor {
	return request.WithTimeout(t.Client(broker), requestTimeout)
}

func (t *Target) schemasTopic() string { return t.Config().String("schema.registry.topic") }

// Follower runs the rounds of one mirror. It is not safe for concurrent use.
type Follower struct {
	target  *Target
	source  *source.Cluster
	mirror  *metadata.Mirror
	topics  selection.Selection
	groups  *selection.Selection // groups is nil if the mirror copies no groups.
	imports *schemas.Importer
	// atSource reaches the brokers of the source, with requestTimeout.
	atSource mirror.Client

	// The other fields only save work, or remember what a round that skips a topic would have said.
	nextSettings   string // nextSettings is the topic at which the next round goes on with the settings.
	settingsNotes  map[string]string
	committed      map[string]copiedGroup
	hadAllGroups   bool // hadAllGroups is set if committed lacks no group that the mirror has copied.
	caughtUpLooked time.Time
	offsetsCopied  time.Time
	starts         startComparison
	// usedSchemasTopic is the id of a topic in which this cluster has schemas of its own.
	usedSchemasTopic metadata.UUID
}

// New returns a Follower. client has the resolved properties of the mirror's client.
func New(target *Target, from *source.Cluster, m *metadata.Mirror, client map[string]string) (*Follower, error) {
	f := &Follower{
		target: target, source: from, mirror: m,
		settingsNotes: map[string]string{}, committed: map[string]copiedGroup{},
	}
	f.atSource = func(broker int32) kmsg.Requestor { return request.WithTimeout(from.To(broker), requestTimeout) }
	topics, err := selection.Parse(m.Topics)
	if err != nil {
		return nil, err
	}
	f.topics = topics
	groups, err := selection.Parse(m.Groups)
	if err != nil {
		return nil, err
	}
	if !groups.IsNone() {
		f.groups = &groups
	}
	f.imports, err = schemas.New(client, target.Schemas)
	return f, err
}

// round is one run of Follower.Round.
type round struct {
	*Follower
	mirror.Round
	isComplete bool
	reversed   map[string]bool // see Probe
	view       *source.View
	// added has the source's topics that the target lacks, and following those that it copies. Both
	// are sorted by name. taken has the names that the target uses for other topics.
	added, following []*source.Topic
	taken            []string
	// emptySchemas is the topic of this cluster that follows in place of a new one, or nil.
	emptySchemas *metadata.Topic
	// isSourceOpen is set if the source has no authorizer, and listsAllGroups if it hides no
	// group's name from the mirror's user.
	isSourceOpen, listsAllGroups bool
}

// Round copies what has changed at the source. A complete round leaves nothing for later: it
// compares all settings and schemas, and commits all offsets.
func (f *Follower) Round(ctx context.Context, isComplete bool) mirror.Round {
	r := &round{Follower: f, isComplete: isComplete}
	if r.survey(ctx) {
		groups, areListed := r.readGroups(ctx)
		// The denials come first. Otherwise a new topic could be read here for a moment by a user
		// whom the source refuses.
		acls, areKnown := r.readACLs(ctx)
		if areListed && areKnown && !r.listsAllGroups {
			if err := r.checkHiddenGroups(ctx, groups); err != nil {
				r.fail("%v", err)
				areListed = false
			}
		}
		if areKnown && r.copyTopicACLs(ctx, acls, slices.Concat(r.added, r.following)) {
			older := len(r.following)
			r.createTopics(ctx)
			r.copyTopicACLs(ctx, acls, r.following[older:])
		}
		r.finishTakingSchemas(ctx)
		r.addPartitions(ctx)
		r.copySettings(ctx)
		if r.copyOffsets(ctx, groups) && areListed && f.groups != nil {
			f.offsetsCopied = time.Now()
		}
		f.hadAllGroups = areListed
		r.copyGroupACLs(ctx, acls, groups)
		r.noteCaughtUp(ctx)
		r.copySchemas(ctx)
		r.reportStarts(ctx)
	}
	if !f.offsetsCopied.IsZero() {
		r.OffsetsCopiedMs = f.offsetsCopied.UnixMilli()
	}
	return r.Round
}

// survey sorts the source's topics into those to create, those to keep up to date, and the rest. It
// returns false if the source does not answer.
func (r *round) survey(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var err error
	if r.isComplete {
		r.view, err = r.source.DescribeAll(ctx)
	} else {
		r.view, err = r.source.Describe(ctx)
	}
	if err != nil {
		r.fail("%v", err)
		return false
	}
	image := r.target.Image()
	var opened []string
	for _, name := range slices.Sorted(maps.Keys(r.view.Topics)) {
		t := r.view.Topics[name]
		own := image.Mirrored(name)
		isOurs := own != nil && own.Mirror == r.mirror.Name
		isSame := isOurs && (own.SourceID == t.ID || own.SourceID.IsZero())
		// A copy whose name no longer matches still gets the source's records, so it needs the
		// partitions, the settings and the offsets too.
		isWanted := isOurs || r.topics.Matches(name)
		switch {
		case t.IsInternal || !isWanted:
		case image.Topic(name) == nil && t.Err == nil:
			r.added = append(r.added, t)
		case image.Topic(name) == nil:
			r.fail("topic %s is not copied yet: %v", name, t.Err)
		case r.reversed[name]:
			r.following = append(r.following, t)
		case own == nil && t.Err == nil && r.isEmptySchemasTopic(ctx, image.Topic(name)):
			r.added = append(r.added, t)
			r.emptySchemas = image.Topic(name)
		case !isOurs:
			r.taken = append(r.taken, name)
		case t.Err != nil:
		case own.Follows() && isSame:
			// With another id, the partitions report that the topic was created again.
			r.following = append(r.following, t)
		case own.IsClosed() || !r.topics.Matches(name):
		case isSame:
			opened = append(opened, name)
		default:
			r.taken = append(r.taken, name)
		}
	}
	r.TakenTopics = r.taken[:min(len(r.taken), mostMessages)]
	if len(r.taken) > 0 {
		r.leaveOut("The mirror skips %s, because this cluster uses the name for a topic of its own. After an interrupted reverse, "+
			"repeat that command. Otherwise delete the topic here to get the source's", words.SomeNamed("topic", r.taken, namesShown))
	}
	if len(opened) > 0 {
		r.leaveOut("The mirror skips %s, which a promotion or a failover has opened here. If the clients of such a topic have moved "+
			"here, leave it out with gregor mirror update --exclude. If they have stayed at the source, delete the topic here, "+
			"and it is copied anew",
			words.SomeNamed("topic", opened, namesShown))
	}
	return true
}

// copySchemas imports the schemas, unless their topic is mirrored.
func (r *round) copySchemas(ctx context.Context) {
	if !r.importsSchemas() {
		return
	}
	copySome := r.imports.Copy
	if r.isComplete {
		copySome = r.imports.CopyAll
	}
	if err := copySome(ctx); err != nil {
		r.fail("schemas are not copied: %s", words.Printable(err.Error(), 1000))
	}
}

func (r *round) importsSchemas() bool {
	topic := r.target.schemasTopic()
	isOffered := r.view.Topics[topic] != nil && r.topics.Matches(topic)
	return r.imports != nil && !isOffered && !r.target.Image().Mirrored(topic).IsClosed()
}

func (r *round) fail(format string, args ...any) { r.Errors = withMessage(r.Errors, format, args) }

// leaveOut adds a warning, which says what is not copied on purpose, or cannot be.
func (r *round) leaveOut(format string, args ...any) {
	r.Warnings = withMessage(r.Warnings, format, args)
}

func withMessage(list []string, format string, args []any) []string {
	const more = "and more"
	switch message := fmt.Sprintf(format, args...); {
	case slices.Contains(list, message), len(list) > mostMessages:
		return list
	case len(list) == mostMessages:
		return append(list, more)
	default:
		return append(list, message)
	}
}

// ownRefusal converts an error code of this cluster, in which the broker acts with its own user.
func ownRefusal(code int16, message *string) error {
	err := request.Answer(code, message)
	if request.IsDenial(err) {
		return fmt.Errorf("this cluster refuses the user of its own brokers (%w); put that user into super.users", err)
	}
	return err
}
