package pages

import (
	"context"
	"slices"
	"strings"

	"gregor/internal/admin/console/view"
	"gregor/internal/admin/records/codec"
)

// Route is one page of the web console, together with the form actions that it accepts.
type Route struct {
	Path string

	// menu is the menu entry under which the page appears. The entry links to the first such page.
	menu    string
	tab     string // tab names the page's tab under that menu entry, if any.
	scans   bool   // scans is set if the page reads a whole record.
	schemas bool   // schemas is set if the page needs a schema registry.
	plans   bool   // plans is set if the page computes a balancing plan; see IsCostly.
	show    func(context.Context, *Request, *view.Page) error
	actions []action
}

type action struct {
	name string
	run  func(context.Context, *Request) error
	done string
}

// Routes returns all pages.
func Routes() []Route {
	cancel := action{cancelAction, cancelRun, "The moves are cancelled."}
	registering := []action{{"register-schema", registerSchema, "The schema is registered."}, {"check-schema", checkSchema, ""}}
	return []Route{
		{Path: "/", menu: "Overview", show: overview},
		{Path: "/findings", menu: "Overview", show: findings},
		{Path: "/finding", menu: "Overview", show: oneFinding},
		{Path: "/topics", menu: "Topics", tab: "Topics", show: topics,
			actions: []action{{"create-topic", createTopic, "The topic is created."}}},
		{Path: "/topic", menu: "Topics", show: topic, actions: []action{
			{"add-partitions", addPartitions, "The partitions are added."},
			{"delete-topic", deleteTopic, "The topic is deleted."},
		}},
		{Path: "/topic/records", menu: "Topics", show: records},
		{Path: "/topic/record", menu: "Topics", show: oneRecord, scans: true,
			actions: []action{{"send-again", sendAgain, "The record is sent again. This page shows the copy."}}},
		{Path: "/topic/produce", menu: "Topics", show: produceForm, actions: []action{{"produce", produce, "The record is written."}}},
		{Path: "/topic/delete-records", menu: "Topics", show: previewDeletion,
			actions: []action{{"delete-records", deleteRecords, "The records are deleted."}}},
		{Path: "/topic/schemas", menu: "Topics", schemas: true, show: topicSubjects},
		settingsRoute("Topics", topicSettings),
		{Path: "/topic/refusals", menu: "Topics", show: topicRefusals},
		{Path: "/trash", menu: "Topics", tab: "Trash", show: trashedTopics},
		{Path: "/trash/topic", menu: "Topics", show: trashedTopic, actions: []action{
			{"restore-topic", restoreTopic, "The topic is restored."},
			{"purge-topic", purgeTopic, "The topic is deleted for good."},
		}},
		{Path: "/groups", menu: "Groups", show: groups},
		{Path: "/group", menu: "Groups", show: group, actions: []action{{"delete-group", deleteGroup, "The group is deleted."}}},
		{Path: "/group/reset", menu: "Groups", show: previewReset, actions: []action{{"reset", reset, "The offsets are reset."}}},
		settingsRoute("Groups", groupSettings),
		{Path: "/subjects", menu: "Schemas", schemas: true, show: subjects, actions: registering},
		{Path: "/subject", menu: "Schemas", schemas: true, show: subject},
		{Path: "/subject/differences", menu: "Schemas", schemas: true, show: differences},
		{Path: "/subject/change", menu: "Schemas", schemas: true, show: subjectForms, actions: slices.Concat(registering, []action{
			{"set-level", setLevel, "The compatibility level is set."},
			{"delete-version", deleteVersion, "The version is deleted."},
			{"delete-subject", deleteSubject, "The subject is deleted."},
		})},
		{Path: "/brokers", menu: "Cluster", tab: "Brokers", show: brokers, actions: []action{
			{"elect", electPreferred, "The preferred leaders are elected."},
		}},
		{Path: "/partitions", menu: "Cluster", tab: "Partitions", show: partitions},
		settingsRoute("Cluster", brokerSettings),
		settingsRoute("Cluster", clusterSettings),
		{Path: "/balance", menu: "Cluster", tab: "Balance", show: balance, plans: true, actions: []action{
			{"balance", startBalancing, "The balancing has begun."},
			{"clean-up", cancelRun, "No throttle of gregor is left."},
			cancel,
		}},
		{Path: "/decommission", menu: "Cluster", tab: "Decommission", show: decommission, plans: true, actions: []action{
			{"decommission", startDecommission, "The decommission has begun."},
			{"keep-node", keepNode, "The decommission is taken back. A voter that was removed is not added again."},
			cancel,
		}},
		{Path: "/reassignments", menu: "Cluster", tab: "Reassignments", show: reassignments, actions: []action{
			{"reassign", reassign, "The reassignment has begun."},
			{"cancel-reassignment", cancelReassignment, "The reassignment is cancelled."},
		}},
		{Path: "/controllers", menu: "Cluster", tab: "Controllers", show: controllers},
		{Path: "/mirrors", menu: "Cluster", tab: "Mirrors", show: mirrors},
		{Path: "/mirror", menu: "Cluster", show: oneMirror, actions: []action{
			{"pause-mirror", pauseMirror, "The mirror is paused."},
			{"resume-mirror", resumeMirror, "The mirror follows its source."},
		}},
		{Path: "/mirror/topic", menu: "Cluster", show: mirroredTopic},
		{Path: "/transactions", menu: "Transactions", show: transactions},
		{Path: "/refusals", menu: "Refusals", show: refusals},
		{Path: "/users", menu: "Security", tab: "Users", show: users,
			actions: []action{{"create-user", createUser, "The user is created."}}},
		{Path: "/user", menu: "Security", show: user, actions: []action{
			{"set-password", setPassword, "The password is set."},
			{"delete-user", deleteUser, "The user is deleted."},
		}},
		{Path: "/acls", menu: "Security", tab: "ACLs", show: acls, actions: []action{{"create-acl", createACL, "The ACL is added."}}},
		{Path: "/acl", menu: "Security", show: oneACL, actions: []action{{"delete-acl", deleteACL, "The ACL is deleted."}}},
		{Path: "/access", menu: "Security", tab: "Access", show: access},
		{Path: "/quotas", menu: "Security", tab: "Quotas", show: quotas,
			actions: []action{{"set-quota", setQuota, "The quota is changed."}}},
	}
}

// Frame returns a page that has only the menus and, if the last argument names a completed action,
// that action's success message. The message is looked up by name, so that a crafted link cannot
// inject text.
func Frame(routes []Route, current Route, done string) *view.Page {
	p := &view.Page{Title: current.menu}
	for i, r := range routes {
		if i == 0 || r.menu != routes[i-1].menu {
			p.Menu = append(p.Menu, view.Link{Text: r.menu, URL: r.Path, Current: r.menu == current.menu})
		}
		if r.menu == current.menu && r.tab != "" {
			p.Tabs = append(p.Tabs, view.Link{Text: r.tab, URL: r.Path, Current: r.Path == current.Path})
		}
		for _, a := range r.actions {
			if a.name == done {
				p.Done = a.done
			}
		}
	}
	if current.tab != "" {
		p.Title = current.tab
	}
	return p
}

// IsCostly reports whether a request reads a whole record or computes a balancing plan. Viewing
// or cancelling running moves does not count, so that it never waits behind another user's plan.
// The action argument is empty if the request only views the page.
func (route Route) IsCostly(r *Request, action string) bool {
	return route.scans || route.plans && !r.Live && action != cancelAction
}

// Fill adds the content to a page. After an error the caller should still show the sections added
// so far.
func (route Route) Fill(ctx context.Context, r *Request, p *view.Page) (err error) {
	r.path = route.Path
	r.Finish = nil
	if route.schemas && r.Schemas == nil {
		p.Add(view.Section{Problem: codec.ErrNoRegistry.Error()})
		return nil
	}
	if r.state, err = r.Kafka.State(ctx, !r.Live); err != nil {
		return err
	}
	defer p.AddFilter()
	return route.show(ctx, r, p)
}

// Act runs the action that the form names, and returns the address of the page that shows the
// result.
func (route Route) Act(ctx context.Context, r *Request) (string, error) {
	for _, a := range route.actions {
		if a.name != r.Form.Get("action") || route.schemas && r.Schemas == nil {
			continue
		}
		if err := r.refresh(ctx); err != nil {
			return "", err
		}
		r.next = route.Path + view.With(r.Query)
		err := a.run(ctx, r)
		r.Kafka.Forget()
		return strings.Replace(r.next+"&done="+a.name, "?&", "?", 1), err
	}
	return "", invalid("this page has no such action; load it again")
}
