package nodes

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// groupKind says which protocols the members of a group speak. The values are the types that
// ListGroups reports.
type groupKind string

const (
	classicKind  groupKind = "classic"
	consumerKind groupKind = "consumer" // some members are classic, so the group changes its type while it runs
	shareKind    groupKind = "share"
	streamsKind  groupKind = "streams"
)

// maxMembers is the size from which a group gets no more members.
const maxMembers = 4

// deliveryLimit is the highest allowed share.delivery.count.limit. No record in the simulation is
// delivered that often.
const deliveryLimit = 25

// group is an application that consumes as one group. Only the operator's goroutine uses kind and
// the lists of members.
type group struct {
	id      string
	kind    groupKind
	members []*member // the members that the operator has not stopped
	started []*member // all members that were ever started

	source     string // the source topic, if this is a streams group
	isLarge    bool   // its topology has hundreds of tasks
	startsLate bool   // share.auto.offset.reset is latest, and not earliest

	owners     owners
	offsets    committedOffsets
	deliveries deliveries
}

func (w *groupWorld) newGroup(id string, kind groupKind) *group {
	g := &group{id: id, kind: kind, source: pick(w.world, topicNames[:2]), isLarge: w.oneIn(5), startsLate: w.oneIn(3)}
	reset := "earliest"
	if g.startsLate {
		reset = "latest"
	}
	w.logf("group %s is a %s group with share.auto.offset.reset=%s", id, kind, reset)
	req := &kmsg.IncrementalAlterConfigsRequest{Version: 1, Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig,
		ResourceName: id,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: "share.auto.offset.reset", Value: &reset},
			{Name: "share.delivery.count.limit", Value: new(strconv.Itoa(deliveryLimit))},
		},
	}}}
	w.await("a group gets no settings", func() error {
		_, err := askBroker[*kmsg.IncrementalAlterConfigsResponse](w.admin, w.admin.anyBroker(), req)
		return err
	})
	return g
}

// subscription is what a member reads. It is never changed, only replaced.
type subscription struct {
	names      []string
	expression *regexp.Regexp // may be nil
}

func (s *subscription) String() string {
	if s.expression == nil {
		return fmt.Sprint(s.names)
	}
	return fmt.Sprintf("%v and /%v/", s.names, s.expression)
}

// has reports whether the subscription includes a topic. It assumes that the expression never
// matches only part of a name.
func (s *subscription) has(topic string) bool {
	return slices.Contains(s.names, topic) || s.expression != nil && s.expression.MatchString(topic)
}

func (w *groupWorld) drawSubscription(protocol groupKind) *subscription {
	s := &subscription{names: shuffled(w.world, topicNames)[:1+w.random.IntN(len(topicNames))]}
	slices.Sort(s.names)
	if protocol == consumerKind && w.oneIn(2) {
		s.names = s.names[:w.random.IntN(2)]
		s.expression = regexp.MustCompile(pick(w.world, []string{`^a\d$`, `^[ab]1$`, `^(a0|b.)$`}))
	}
	return s
}

// populate gives a group its first members.
func (w *groupWorld) populate(g *group) {
	for range 1 + w.random.IntN(3) {
		w.addMember(g)
	}
}

func (w *groupWorld) addMember(g *group) {
	protocol := w.drawProtocol(g)
	var instance *string
	if (protocol == classicKind || protocol == consumerKind) && w.oneIn(3) {
		instance = new(fmt.Sprint("i", w.memberCount))
	}
	w.startMember(g, protocol, instance, w.drawSubscription(protocol))
}

func (w *groupWorld) drawProtocol(g *group) groupKind {
	if g.kind == consumerKind && w.oneIn(3) {
		return classicKind
	}
	return g.kind
}

// changeMembers makes a random change to the members of most groups, all at the same moment.
func (w *groupWorld) changeMembers() {
	for _, g := range w.groups {
		m := pick(w.world, g.members)
		switch choice := w.random.IntN(10); {
		case choice < 3 && len(g.members) > 1:
			w.dismiss(m)
		case choice < 4 && len(g.members) > 1:
			w.killMember(m)
		case choice < 6 && len(g.members) < maxMembers:
			w.addMember(g)
		case choice < 7:
			w.replace(m)
		case choice < 8:
			w.resubscribe(m)
		case choice < 9:
			w.sendRefusedRequest(g)
		}
	}
}

// replace restarts a group member. A static member rejoins with the same instance id, and may
// switch between the classic and the consumer protocol.
func (w *groupWorld) replace(m *member) {
	if w.oneIn(3) {
		w.killMember(m)
	} else {
		w.dismiss(m)
	}
	if m.instance == nil {
		w.addMember(m.group)
		return
	}
	w.awaitEnd(m)
	protocol := w.drawProtocol(m.group)
	if m.subscription.Load().expression != nil {
		protocol = consumerKind
	}
	w.startMember(m.group, protocol, m.instance, m.subscription.Load())
}

// resubscribe changes the subscription of a member, unless the member is static. As in Kafka, a
// classic group does not rebalance when a static member returns with other topics.
func (w *groupWorld) resubscribe(m *member) {
	if m.instance == nil && m.protocol != streamsKind {
		m.subscription.Store(w.drawSubscription(m.protocol))
		w.logf("%v subscribes to %v", m, m.subscription.Load())
	}
}
