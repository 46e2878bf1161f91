package acls

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/auth/acl"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// addACLs creates the ACLs that do not exist yet, with one request for each resource.
func (f *options) addACLs(ctx context.Context, cluster *client.Cluster, resources []resource) error {
	for _, r := range resources {
		existing, err := describe(ctx, cluster, &r.pattern)
		if err != nil {
			return err
		}
		req := kmsg.NewPtrCreateACLsRequest()
		var missing []entry
		for _, e := range r.entries {
			if slices.ContainsFunc(existing, func(old resource) bool {
				return old.pattern == r.pattern && slices.Contains(old.entries, e)
			}) {
				fmt.Fprintf(f.io.Out, "Acl (pattern=%s, entry=%s) already exists.\n", r.pattern, e)
				continue
			}
			missing = append(missing, e)
			c := kmsg.NewCreateACLsRequestCreation()
			c.ResourceType, c.ResourceName, c.ResourcePatternType = r.kind, r.name, r.patternType
			c.Principal, c.Host, c.Operation, c.PermissionType = e.principal, e.host, e.op, e.permission
			req.Creations = append(req.Creations, c)
		}
		if len(missing) == 0 {
			continue
		}
		fmt.Fprintf(f.io.Out, "Adding ACLs for resource `%s`: \n %s\n", r.pattern, lines(missing))
		resp, err := req.RequestWith(ctx, cluster)
		if err != nil {
			return err
		}
		for _, result := range resp.Results {
			if err := tool.Answer(result.ErrorCode, result.ErrorMessage); err != nil {
				return err
			}
		}
	}
	return nil
}

// lines formats one entry per line, as Kafka's tool does.
func lines(entries []entry) string {
	var b strings.Builder
	for _, e := range entries {
		fmt.Fprintf(&b, "\t%s\n", e)
	}
	return b.String()
}

// askAndRemove prompts for each resource, and removes its ACLs if the user confirms. It connects
// after each answer, so that waiting for the user does not count towards default.api.timeout.ms.
func (f *options) askAndRemove(ctx context.Context, resources []resource) error {
	f.io.AnnounceOrigin()
	in := bufio.NewReader(f.io.Input(ctx))
	var unanswered error
	for _, r := range resources {
		if len(r.entries) > 0 {
			fmt.Fprintf(f.io.Out, "Are you sure you want to remove ACLs: \n %s from resource filter `%s`? (y/n)\n",
				lines(r.entries), r.pattern)
		} else {
			fmt.Fprintf(f.io.Out, "Are you sure you want to delete all ACLs for resource filter `%s`? (y/n)\n", r.pattern)
		}
		answer, _ := in.ReadString('\n')
		if ctx.Err() != nil {
			return tool.Exit(tool.Interrupted)
		}
		switch strings.ToLower(strings.TrimSpace(answer)) {
		case "y":
			if err := f.perform(ctx, []resource{r}); err != nil {
				return err
			}
		case "n", "no":
		default: // In a script, the input is usually empty.
			unanswered = errors.New("ACLs were not removed, because the answer was neither y nor n. In a script, add --force")
		}
	}
	return unanswered
}

// removeACLs removes the entries that the options specify. If they specify none, it removes all
// entries of each resource.
func (f *options) removeACLs(ctx context.Context, cluster *client.Cluster, resources []resource) error {
	for _, r := range resources {
		req := kmsg.NewPtrDeleteACLsRequest()
		filter := kmsg.NewDeleteACLsRequestFilter()
		filter.ResourceType, filter.ResourceName, filter.ResourcePatternType = r.kind, &r.name, r.patternType
		filter.Operation, filter.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
		if len(r.entries) == 0 {
			req.Filters = append(req.Filters, filter)
		}
		for _, e := range r.entries {
			one := filter
			one.Principal, one.Host, one.Operation, one.PermissionType = &e.principal, &e.host, e.op, e.permission
			req.Filters = append(req.Filters, one)
		}
		resp, err := req.RequestWith(ctx, cluster)
		if err != nil {
			return err
		}
		for _, result := range resp.Results {
			if err := tool.Answer(result.ErrorCode, result.ErrorMessage); err != nil {
				return err
			}
		}
	}
	return nil
}

// listACLs prints the ACLs that match the resources, with a separate list for each --principal.
func (f *options) listACLs(ctx context.Context, cluster *client.Cluster, resources []resource) error {
	var found []resource
	if len(resources) == 0 {
		all, err := describe(ctx, cluster, nil)
		if err != nil {
			return err
		}
		found = all
	}
	for _, r := range resources {
		more, err := describe(ctx, cluster, &r.pattern)
		if err != nil {
			return err
		}
		for _, m := range more { // Two filters may match the same resource.
			if !slices.ContainsFunc(found, func(old resource) bool { return old.pattern == m.pattern }) {
				found = append(found, m)
			}
		}
	}
	if f.JSON() {
		return tool.PrintJSON(f.io.Out, f.flat(found))
	}
	if !f.principal.Seen() {
		f.print(found, "")
		return nil
	}
	for _, principal := range f.principal.Values() {
		fmt.Fprintf(f.io.Out, "ACLs for principal `%s`\n", principal)
		f.print(found, principal)
	}
	return nil
}

// listed is the JSON form of an ACL.
type listed struct {
	ResourceType   string `json:"resourceType"`
	Name           string `json:"name"`
	PatternType    string `json:"patternType"`
	Principal      string `json:"principal"`
	Host           string `json:"host"`
	Operation      string `json:"operation"`
	PermissionType string `json:"permissionType"`
}

func (f *options) flat(resources []resource) []listed {
	all := []listed{}
	for _, r := range resources {
		for _, e := range r.entries {
			if !f.principal.Seen() || slices.Contains(f.principal.Values(), e.principal) {
				all = append(all, listed{
					r.kind.String(), r.name, r.patternType.String(), e.principal, e.host, acl.OperationName(e.op), e.permission.String(),
				})
			}
		}
	}
	return all
}

// print prints the ACLs of one principal, or all ACLs if principal is empty.
func (f *options) print(resources []resource, principal string) {
	for _, r := range resources {
		entries := slices.DeleteFunc(slices.Clone(r.entries), func(e entry) bool { return principal != "" && e.principal != principal })
		if len(entries) > 0 {
			fmt.Fprintf(f.io.Out, "Current ACLs for resource `%s`:\n%s\n", r.pattern, lines(entries))
		}
	}
}

// describe returns the ACLs that a filter selects; nil selects all.
func describe(ctx context.Context, cluster *client.Cluster, filter *pattern) ([]resource, error) {
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType, req.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
	req.Operation, req.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	if filter != nil {
		req.ResourceType, req.ResourceName, req.ResourcePatternType = filter.kind, &filter.name, filter.patternType
	}
	resp, err := req.RequestWith(ctx, cluster)
	if err != nil {
		return nil, err
	}
	if err := tool.Answer(resp.ErrorCode, resp.ErrorMessage); err != nil {
		return nil, err
	}
	var all []resource
	for _, r := range resp.Resources {
		one := resource{pattern: pattern{r.ResourceType, r.ResourceName, r.ResourcePatternType}}
		for _, a := range r.ACLs {
			one.entries = append(one.entries, entry{a.Principal, a.Host, a.Operation, a.PermissionType})
		}
		all = append(all, one)
	}
	return all, nil
}
