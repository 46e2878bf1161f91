package spec

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/lists"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// settleTime is how long a broker may take to show the changes that its controller has made. Apache
// Kafka shows new topics only after it has created their logs.
const settleTime = 2 * time.Minute

// Options says how [NewPlan] compares.
type Options struct {
	// Prune removes what the description lacks, within the parts that it has.
	Prune bool
	// WillExecute refuses the changes that the user has no permission for. A mere comparison needs
	// only the permission to read.
	WillExecute bool
	// Caller is the name with which the client has logged in, if it is known.
	Caller string
	// HasPassword tells whether a credential was made from a password. It may be nil.
	HasPassword func(ctx context.Context, user, mechanism, password string) (has, isKnown bool)
}

// Plan has what it takes to make a cluster match a description.
type Plan struct {
	Changes []*Change
	// Extra has the removals that are not made: all without Prune, and otherwise the Kept ones.
	Extra []*Change
	// Uncompared has the passwords that may or may not differ. Execute sets them anyway.
	Uncompared []*Change

	session *session
	wanted  *Cluster
}

// NewPlan compares a cluster with a description, and lets the cluster validate the changes. It
// changes nothing.
func NewPlan(ctx context.Context, client Client, wanted *Cluster, o Options) (*Plan, error) {
	s, err := connect(ctx, client)
	if err != nil {
		return nil, err
	}
	// The topics are needed in any case, because they inherit the cluster's settings.
	parts := *wanted
	parts.Topics = []Topic{}
	if o.Prune && wanted.Users != nil {
		parts.ACLs = []ACL{} // They tell which users the brokers may log in as.
	}
	has, err := s.read(ctx, ReadOptions{Effective: true}, &parts)
	if err != nil {
		return nil, err
	}
	all := compare(has, wanted)
	if err := s.checkVisible(ctx, has, wanted, all); err != nil {
		return nil, err
	}
	if o.Prune {
		if err := s.markKept(ctx, has, wanted, all, o.Caller); err != nil {
			return nil, err
		}
	}
	p := &Plan{session: s, wanted: wanted}
	for _, c := range all {
		if c.Action == Remove && (!o.Prune || c.Kept != "") {
			p.Extra = append(p.Extra, c)
		} else {
			p.Changes = append(p.Changes, c)
		}
	}
	delayAfterRemovals(p.Changes)
	if err := s.prepareHandover(ctx, handover{has: has, changes: p.Changes, caller: o.Caller}); err != nil {
		return nil, err
	}
	p.refuseUnmatched()
	p.comparePasswords(ctx, has, o)
	if err := s.findLosses(ctx, has, p.Changes); err != nil {
		return nil, err
	}
	if err := p.validate(ctx, o); err != nil {
		return nil, err
	}
	p.explainProtections()
	return p, nil
}

// refuseUnmatched refuses new ACLs and limits that would not do what their author thinks. Those
// that the cluster has already are no mistake, so that an export matches its cluster.
func (p *Plan) refuseUnmatched() {
	for _, c := range p.Changes {
		var err error
		switch {
		case c.Action != Create:
		case c.Part == ACLs:
			err = CheckACL(c.acl.creation())
		case c.Part == Quotas:
			err = CheckQuota(c.quota.Entity)
		}
		if err != nil {
			c.Refusal, c.IsMistake = err.Error(), true
			c.Key = "" // The mistake is in the entry, not in one of its limits.
		}
	}
}

// explainProtections replaces the cluster's advice to lift a protection, if the plan does that.
func (p *Plan) explainProtections() {
	refused := p.Refused()
	for _, lift := range lists.Filter(p.Changes, (*Change).LiftsProtection) {
		for _, c := range refused {
			if errors.Is(c.err, kerr.PolicyViolation) && strings.Contains(c.Refusal, "Topic "+lift.Name+" has "+lift.Key) {
				c.Refusal = fmt.Sprintf("topic %s is still protected, so this takes two applies: first only %s: false, then the rest",
					lift.Name, lift.Key)
			}
		}
	}
}

// checkVisible fails if the user may not see something that the description has. It would look like
// something that the cluster lacks.
func (s *session) checkVisible(ctx context.Context, has *Reading, wanted *Cluster, changes []*Change) error {
	for _, part := range []Part{Settings, Groups, Users, ACLs, Quotas} {
		if reason := has.hides(Place{Part: part}); reason != "" {
			return fmt.Errorf("cannot compare the %s: %s", part, reason)
		}
	}
	var named []Place
	for _, t := range wanted.Topics {
		named = append(named, Place{Part: Topics, Name: t.Name})
	}
	for _, g := range wanted.Groups {
		named = append(named, Place{Part: Groups, Name: g.Name})
	}
	for _, at := range named {
		if reason := has.hides(at); reason != "" {
			return fmt.Errorf("cannot compare %s: %s", at, reason)
		}
	}
	var absent []string
	for _, c := range changes {
		if c.Part == Topics && c.Key == "" && c.Action == Create {
			absent = append(absent, c.Name)
		}
	}
	if len(absent) == 0 || !has.HidesTopics() {
		return nil
	}
	_, err := ask(ctx, s.to(anyBroker), request.NewMetadata(absent...), func(a *kmsg.MetadataResponse) error {
		for _, t := range a.Topics {
			if t.ErrorCode == kerr.TopicAuthorizationFailed.Code && t.Topic != nil {
				return fmt.Errorf("cannot compare topic %s: the user needs Describe and DescribeConfigs on it", *t.Topic)
			}
		}
		return nil
	})
	return err
}

// comparePasswords looks at the credentials that stay, and that no other change writes. Those of
// mechanisms that the description lacks count too, or an old password would go on working.
func (p *Plan) comparePasswords(ctx context.Context, has *Reading, o Options) {
	isChanged := map[Place]bool{}
	for _, c := range p.Changes {
		isChanged[c.Place] = true
	}
	pair(has.Users, p.wanted.Users, func(u User) string { return u.Name }, func(old, wanted *User) {
		if old == nil || wanted == nil || wanted.Password == "" {
			return
		}
		user := &User{Name: old.Name, Iterations: old.Iterations, Password: wanted.Password}
		for _, mechanism := range Mechanisms {
			c := &Change{Action: Alter, Place: Place{Users, user.Name, mechanism}, To: "the password of the file", user: user}
			if old.Iterations[mechanism] == 0 || isChanged[c.Place] {
				continue
			}
			var matches, isKnown bool
			if o.HasPassword != nil {
				matches, isKnown = o.HasPassword(ctx, user.Name, mechanism, user.Password)
			}
			if !isKnown {
				p.Uncompared = append(p.Uncompared, c)
			} else if !matches {
				p.Changes = append(p.Changes, c)
			}
		}
	})
}

// validate gives a Refusal to the changes that the cluster would refuse.
func (p *Plan) validate(ctx context.Context, o Options) error {
	err := p.session.run(ctx, p.Changes, true, func(u unit) error {
		err := u[0].err
		if request.IsDenial(err) && !o.WillExecute {
			return nil
		}
		// Blame the setting that the answer names, so that the user gets the right line.
		blamed := u[max(0, slices.IndexFunc(u, func(c *Change) bool { return c.Key != "" && strings.Contains(err.Error(), c.Key) }))]
		unit{blamed}.refuse()
		blamed.IsMistake = errors.Is(err, kerr.InvalidConfig) || errors.Is(err, kerr.InvalidRequest) ||
			errors.Is(err, kerr.InvalidTopicException)
		return nil
	})
	// Requests for ACLs and users cannot be validated, but their permission can.
	needAlter := lists.Filter(slices.Concat(p.Changes, p.Uncompared), func(c *Change) bool { return c.Part == ACLs || c.Part == Users })
	if err != nil || !o.WillExecute || len(needAlter) == 0 || !p.session.supports(kmsg.DescribeCluster, 0) {
		return err
	}
	resp, err := request.DescribeCluster(ctx, p.session.to(anyBroker), request.ClusterOptions{Operations: true}, request.Answer)
	if err == nil && resp.ClusterAuthorizedOperations >= 0 && resp.ClusterAuthorizedOperations&(1<<kmsg.ACLOperationAlter) == 0 {
		return fmt.Errorf("cannot change the %s: the user needs Alter on the cluster", needAlter[0].Place)
	}
	return err
}

// Refused returns the changes that cannot be made.
func (p *Plan) Refused() []*Change {
	return lists.Filter(p.Changes, func(c *Change) bool { return c.Refusal != "" })
}

// Losses returns the changes that can remove records.
func (p *Plan) Losses() []*Change {
	return lists.Filter(p.Changes, func(c *Change) bool { return c.Loss != "" })
}

// LacksBrokers reports whether the plan is refused only because too few brokers run.
func (p *Plan) LacksBrokers() bool {
	refused := p.Refused()
	hasOtherCause := func(c *Change) bool { return !c.LacksBrokers() }
	return len(refused) > 0 && !slices.ContainsFunc(refused, hasOtherCause)
}

// Execute makes the changes, and waits until the cluster shows them. It changes nothing if one of
// them is refused, or can remove records without allowLoss.
func (p *Plan) Execute(ctx context.Context, allowLoss bool) error {
	if len(p.Refused()) > 0 || len(p.Losses()) > 0 && !allowLoss {
		return errors.New("the plan is refused, or can remove records")
	}
	changes := slices.Concat(p.Changes, p.Uncompared)
	err := p.session.run(ctx, changes, false, func(u unit) error {
		u.refuse()
		return fmt.Errorf("the cluster refuses to %s %s: %s", u[0].Action, u[0].Place, u[0].Refusal)
	})
	if err != nil || len(changes) == 0 {
		return err
	}
	return p.awaitVisible(ctx)
}

// awaitVisible waits until a second comparison would find none of the changes. It fails if somebody
// else has created a topic of the plan differently.
func (p *Plan) awaitVisible(ctx context.Context) error {
	isDone, existed := map[Place]bool{}, map[Place]*Change{}
	for _, c := range p.Changes {
		isDone[c.Place] = true
		if c.hasExisted {
			existed[c.Place] = c
		}
	}
	var overtaken error
	err := request.Retry(ctx, settleTime, func() error {
		has, err := p.session.read(ctx, ReadOptions{}, p.wanted)
		if err != nil {
			return ctx.Err() // The changes may have ended the caller's login.
		}
		for _, c := range compare(has, p.wanted) {
			creation := existed[Place{Part: c.Part, Name: c.Name}]
			switch {
			// New ACLs may hide anything from a caller who is no super user.
			case has.hides(c.Place) != "", has.secrets[c.Place], c.Part == Topics && c.Key == "" && has.HidesTopics():
			case isDone[c.Place]:
				return request.Transient(fmt.Errorf("the cluster has accepted all changes, but %s still differs", c.Place))
			case creation != nil && c.Action != Remove:
				creation.IsDone = false
				// Waiting does not help, but a new plan does.
				overtaken = request.Transient(fmt.Errorf("%s differs, because a client has created the topic meanwhile", c.Place))
			}
		}
		offset, brokers := request.MetadataOffset(ctx, p.session.client(anyBroker))
		var all []kmsg.Requestor
		for _, b := range brokers {
			all = append(all, p.session.client(b.NodeID))
		}
		request.AwaitMetadata(ctx, offset, all)
		return nil
	})
	return cmp.Or(err, overtaken)
}
