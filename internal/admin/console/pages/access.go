package pages

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/console/view"
	"gregor/internal/auth/acl"
)

// question asks whether one operation on one resource is allowed.
type question struct {
	kind kmsg.ACLResourceType
	name string
	op   kmsg.ACLOperation
}

// questions returns the permissions to check for a resource: one for each ACL operation that
// applies to its type.
func questions(kind kmsg.ACLResourceType, name string) (all []question) {
	if kind == kmsg.ACLResourceTypeCluster {
		name = acl.ClusterName
	}
	for _, op := range slices.Sorted(slices.Values(acl.Operations[kind])) {
		all = append(all, question{kind, name, op})
	}
	return all
}

// judge evaluates ACLs for one client, using the same acl.Index logic as the broker's authorizer.
type judge struct {
	node   Node
	index  *acl.Index
	client acl.Client
}

func (j judge) decide(q question) (allowed bool, why view.Cell) {
	switch d := j.index.Decide(j.client, q.op, q.kind, q.name); {
	case slices.Contains(j.node.SuperUsers, j.client.Principal):
		return true, view.Text("super.users has this principal")
	case d.ACL != nil:
		reason := sentence(d.ACL)
		if op := kmsg.ACLOperation(d.ACL.Operation); op != q.op && op != kmsg.ACLOperationAll {
			reason += ", which implies this"
		}
		return d.Allows(), view.Text(reason)
	case !d.Guarded && j.node.AllowUnguarded:
		return true, view.Text("the resource has no ACL, and allow.everyone.if.no.acl.found is true")
	}
	return false, view.Text("no ACL allows it").As(view.Muted)
}

func access(ctx context.Context, r *Request, p *view.Page) error {
	all, err := entries(ctx, r)
	if errors.Is(err, kerr.SecurityDisabled) {
		p.Add(view.Section{Note: noAuthorizer})
		return nil
	} else if err != nil {
		return err
	}
	principal, host := r.Query.Get("principal"), cmp.Or(r.Query.Get("host"), "127.0.0.1")
	p.Add(view.Ask("Explain", r.queryInput("principal", "Principal", "User:alice"), view.Input("host", "From address", host, ""),
		resourceChoice(r.Query.Get("type")), r.queryInput("resource", "Resource name", "all resources")))
	if principal == "" {
		return nil
	}
	if !strings.Contains(principal, ":") {
		principal = "User:" + principal
	}
	addr, err := netip.ParseAddr(host)
	if err != nil {
		return invalid("%q is not an address; write one such as 192.0.2.7", host)
	}
	index := acl.NewIndex().With(func(yield func(was, is *entry) bool) {
		for _, e := range all {
			if !yield(nil, e) {
				return
			}
		}
	})
	j := judge{r.Node, index, acl.Client{Principal: principal, Addr: addr.Unmap()}}
	section := view.Section{Title: "What " + principal + " may do"}
	var asked []question
	if name := r.Query.Get("resource"); name == "" {
		section.Note = "On the cluster and on today's topics and groups. What is not listed is denied. Name a resource to ask about any other."
		asked = j.relevant(r.state)
	} else if strings.HasPrefix(name, acl.SubjectPrefix) {
		return invalid("this page does not explain subjects, for which the ACLs of their topics count too; filter the list of ACLs instead")
	} else if kind, err := kmsg.ParseACLResourceType(r.Query.Get("type")); err == nil {
		asked = questions(kind, name)
	} else {
		return invalid("choose the resource type from the list")
	}
	section.Table = view.Paged(r.Query, "permissions", "Resource, Operation, Answer, Why", asked, func(q question) view.Row {
		allowed, why := j.decide(q)
		return view.Row{
			view.Text(strings.ToLower(q.kind.String()) + " " + q.name), view.Text(acl.OperationName(q.op)), verdict(allowed), why,
		}
	})
	p.Add(section)
	return nil
}

// relevant returns the operations on the cluster and on existing topics and groups that are either
// allowed, or explicitly denied by an ACL.
func (j judge) relevant(s *cluster.State) []question {
	all := questions(kmsg.ACLResourceTypeCluster, "")
	for _, t := range s.Topics {
		all = append(all, questions(kmsg.ACLResourceTypeTopic, t.Name)...)
	}
	for _, g := range s.Groups {
		all = append(all, questions(kmsg.ACLResourceTypeGroup, g.Name)...)
	}
	if slices.Contains(j.node.SuperUsers, j.client.Principal) {
		return all
	}
	return slices.DeleteFunc(all, func(q question) bool {
		d := j.index.Decide(j.client, q.op, q.kind, q.name)
		return d.ACL == nil && (d.Guarded || !j.node.AllowUnguarded)
	})
}
