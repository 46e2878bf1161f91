package spec

import (
	"context"
	"slices"

	"gregor/internal/base/lists"
	"gregor/internal/base/words"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A controller refuses a request that makes it write more than 10,000 records.
const recordsAtOnce = 2000

// unit has the changes that one entry of a request makes together, and that get one answer.
type unit []*Change

// answer stores the cluster's answer.
func (u unit) answer(code int16, message *string) {
	for _, c := range u {
		c.err = request.Answer(code, message)
	}
}

// refuse makes the cluster's answer the reason why the changes are not made.
func (u unit) refuse() {
	for _, c := range u {
		c.Refusal = words.Printable(c.err.Error(), 1000)
	}
}

// records estimates how many records the controller writes for the unit.
func (u unit) records() int {
	n := len(u)
	if c := u[0]; c.Part == Topics && (c.Key == "" || c.Key == PartitionsKey) {
		n += int(c.topic.Partitions) + len(c.topic.Settings)
	}
	return n
}

// step is a kind of changes that the same request makes.
type step struct {
	takes func(*Change) bool
	// send answers each unit, or fails.
	send func(s *session, ctx context.Context, units []unit, validateOnly bool) error
	// canValidate says that the request can be checked without being carried out.
	canValidate bool
}

// steps returns the order of the changes.
//
// Nobody may gain access halfway. So denials are created first and removed last, old passwords end
// before permissions are created, and new users come after permissions are removed. ACLs on the
// cluster come after all others, and denials and permissions share a request there: they decide
// whether the caller may go on, and with allow.everyone.if.no.acl.found any first one locks it out.
// For exceptions, see [delayAfterDenials], [delayAfterRemovals] and [handover].
func steps() []step {
	isTopicSetting := func(c *Change) bool {
		return c.Part == Topics && !slices.Contains([]string{"", PartitionsKey, ReplicasKey}, c.Key)
	}
	isTopic := func(action Action, key string) func(*Change) bool {
		return func(c *Change) bool { return c.Part == Topics && c.Action == action && c.Key == key }
	}
	all := []step{
		{func(c *Change) bool { return isTopicSetting(c) && !c.isLate }, (*session).alterSettings, true},
		{func(c *Change) bool { return c.Part == Settings }, (*session).alterSettings, true},
		{func(c *Change) bool { return isTopicSetting(c) && c.isLate }, (*session).alterSettings, true},
		{isTopic(Create, ""), (*session).createTopics, true},
		{isTopic(Alter, PartitionsKey), (*session).createPartitions, true},
		{func(c *Change) bool { return c.Part == Groups }, (*session).alterSettings, true},
		{func(c *Change) bool { return c.Part == Quotas }, (*session).alterQuotas, true},
		{isTopic(Remove, ""), (*session).deleteTopics, false},
	}
	users := func(takes func(*Change) bool) (each []step) {
		// A request may name a user only once.
		for _, mechanism := range Mechanisms[1:] {
			takesMechanism := func(c *Change) bool { return c.Part == Users && c.Key == mechanism && takes(c) }
			each = append(each, step{takes: takesMechanism, send: (*session).alterUsers})
		}
		return each
	}
	acls := func(action Action, takes func(*Change) bool) []step {
		st := step{takes: func(c *Change) bool { return c.Part == ACLs && c.Action == action && takes(c) }, send: (*session).createACLs}
		if action == Remove {
			st.send = (*session).deleteACLs
		}
		return []step{st}
	}
	denial := func(c *Change) bool { return !c.acl.isOnCluster() && c.acl.denies() }
	permission := func(c *Change) bool { return !c.acl.isOnCluster() && !c.acl.denies() }
	onCluster := func(c *Change) bool { return c.acl.isOnCluster() && !c.isLate && !c.isEarly }
	early := func(c *Change) bool { return c.isEarly }
	late := func(c *Change) bool { return c.isLate }
	newPassword := func(c *Change) bool { return !c.isNewUser && c.Action != Remove }
	oldPassword := func(c *Change) bool { return c.Action == Remove }
	newUser := func(c *Change) bool { return c.isNewUser && !c.isLate }
	return slices.Concat(all,
		acls(Create, denial), users(newPassword), users(oldPassword),
		acls(Create, permission), acls(Remove, permission), users(newUser), acls(Remove, denial),
		acls(Create, onCluster), acls(Create, late), acls(Remove, early), users(late), acls(Remove, onCluster),
	)
}

func markNewUsers(has *Reading, changes []*Change) {
	exists := map[string]bool{}
	for _, u := range has.Users {
		exists[u.Name] = true
	}
	for _, c := range changes {
		c.isNewUser = c.Part == Users && c.Action == Create && !exists[c.Name]
	}
}

// delayAfterDenials makes new users and permissions wait for the new denials on the cluster that
// limit them. A permission for Alter cannot wait, because the caller may need it to go on.
func delayAfterDenials(changes []*Change) {
	for _, denial := range changes {
		if denial.Part != ACLs || denial.Action != Create || !denial.acl.isOnCluster() || !denial.acl.denies() {
			continue
		}
		for _, c := range changes {
			switch {
			case c.Action != Create:
			case c.Part == ACLs && denial.acl.limits(*c.acl) && !c.acl.includes(kmsg.ACLOperationAlter):
				c.isLate = true
			case c.isNewUser && denial.acl.isFor("User:"+c.Name):
				c.isLate = true
			}
		}
	}
}

// delayAfterRemovals makes new users wait until the permissions on the cluster that they must not
// have are removed. Alter for everybody still goes last, because the caller may need it to go on.
func delayAfterRemovals(changes []*Change) {
	for _, removal := range changes {
		if removal.Part != ACLs || removal.Action != Remove || !removal.acl.isOnCluster() || removal.acl.denies() {
			continue
		}
		if removal.acl.Principal == "User:*" && removal.acl.includes(kmsg.ACLOperationAlter) {
			continue
		}
		for _, c := range changes {
			if c.isNewUser && removal.acl.isFor("User:"+c.Name) {
				removal.isEarly = true
				c.isLate = true
			}
		}
	}
}

// batches divides the changes of a step into requests.
func (st step) batches(changes []*Change) (batches [][]unit) {
	var units []unit
	index := map[string]int{}
	for _, c := range lists.Filter(changes, st.takes) {
		if i, exists := index[c.Name]; exists && c.Part != ACLs {
			units[i] = append(units[i], c)
			continue
		}
		index[c.Name] = len(units)
		units = append(units, unit{c})
	}
	if len(units) > 0 && units[0][0].Part == ACLs {
		widens := func(u unit) bool { return u[0].acl.denies() == (u[0].Action == Remove) }
		slices.SortStableFunc(units, func(a, b unit) int { return lists.FalseFirst(widens(a), widens(b)) })
	}
	records := recordsAtOnce
	for _, u := range units {
		if records+u.records() > recordsAtOnce {
			batches, records = append(batches, nil), 0
		}
		batches[len(batches)-1] = append(batches[len(batches)-1], u)
		records += u.records()
	}
	return batches
}

// run sends the changes that are not refused yet, and calls refused for each unit that the cluster
// refuses. It stops after the request for which refused has returned an error.
func (s *session) run(ctx context.Context, changes []*Change, validateOnly bool, refused func(unit) error) error {
	changes = lists.Filter(changes, func(c *Change) bool { return c.Refusal == "" })
	for _, st := range steps() {
		if validateOnly && !st.canValidate {
			continue
		}
		for _, batch := range st.batches(changes) {
			err := s.sendUntilAnswered(ctx, st, batch, validateOnly)
			for _, u := range batch {
				for _, c := range u {
					c.IsDone = c.err == nil && !validateOnly
				}
				if u[0].err != nil && err == nil {
					err = refused(u)
				}
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *session) sendUntilAnswered(ctx context.Context, st step, open []unit, validateOnly bool) error {
	return request.Retry(ctx, patience, func() error {
		for _, u := range open {
			for _, c := range u {
				c.err = request.ErrIncomplete
			}
		}
		if err := st.send(s, ctx, open, validateOnly); err != nil {
			return err
		}
		open = lists.Filter(open, func(u unit) bool { return request.IsTransient(u[0].err) })
		if len(open) > 0 {
			return open[0][0].err
		}
		return nil
	})
}
