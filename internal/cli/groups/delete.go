package groups

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/internal/cli/tool"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
)

// deletion is the result of --delete.
type deletion struct {
	deleted []string
	failed  map[string]string // the reason, by group
}

func (f *consumerTool) runDelete(ctx context.Context, c *groupsClient) error {
	groups, err := f.chosen(ctx, c)
	if err != nil {
		return err
	}
	d := deletion{failed: map[string]string{}}
	if err := d.run(ctx, c, groups); err != nil {
		return err
	}
	d.print(c.io, f.kind, "")
	return nil
}

// deletable returns the selected groups that may be deleted, and records the others as failed in d.
// A group must be empty, and of the type that this tool manages. DeleteGroups itself would delete a
// group of any type. The last argument is the format of the error message for a group that is
// missing or has another type.
func (f *options) deletable(ctx context.Context, c *groupsClient, foreign string) (groups []string, d deletion, err error) {
	chosen, err := f.chosen(ctx, c)
	if err != nil {
		return nil, d, err
	}
	listed, err := ListAll(ctx, c.kafka, nil, nil)
	if err != nil {
		return nil, d, err
	}
	byName := map[string]Listing{}
	for _, g := range listed {
		byName[g.Group] = g
	}
	d.failed = map[string]string{}
	for _, group := range chosen {
		g, found := byName[group]
		if !found {
			g, found = byName[ident.Text(group)] // That is how a list has a name that is not UTF-8.
		}
		switch {
		case !found:
			d.failed[group] = fmt.Sprintf(foreign, group)
			// The list also lacks the groups that this user may not describe.
			_, err := c.describeGroups(ctx, []string{group})
			c.failed = c.failed || !errors.Is(err, kerr.GroupIDNotFound)
		case !f.kind.has(g):
			d.failed[group] = fmt.Sprintf(foreign, group)
			c.failed = true
		case !inactive(g.State):
			c.failed = true
			d.failed[group] = tool.JavaError(kerr.NonEmptyGroup,
				new(fmt.Sprintf("%s group '%s' is not EMPTY.", capital(f.kind.name), group)))
		default:
			groups = append(groups, group)
		}
	}
	return groups, d, nil
}

func (d *deletion) run(ctx context.Context, c *groupsClient, groups []string) error {
	if len(groups) == 0 {
		return nil
	}
	results, err := c.DeleteGroups(ctx, groups...)
	if err != nil {
		return err
	}
	for _, r := range results.Sorted() {
		if r.Err != nil {
			d.failed[r.Group] = tool.JavaError(r.Err, &r.ErrMessage)
			c.noteDeletion(r.Err)
			continue
		}
		d.deleted = append(d.deleted, r.Group)
	}
	return nil
}

// print reports the result. The end argument is the punctuation that follows the list of deleted
// groups after a partial success. It differs between Kafka's tools.
func (d *deletion) print(io tool.IO, k kind, end string) {
	if len(d.failed) == 0 {
		fmt.Fprintf(io.Out, "Deletion of requested %s groups (%s) was successful.\n", k.name, quoted(d.deleted))
		return
	}
	printGroupError(io, "Deletion of some "+k.name+" groups failed:")
	for _, group := range slices.Sorted(maps.Keys(d.failed)) {
		fmt.Fprintf(io.Out, "* Group '%s' could not be deleted due to: %s\n", group, d.failed[group])
	}
	if len(d.deleted) > 0 {
		fmt.Fprintf(io.Out, "\nThese %s groups were deleted successfully: %s%s\n", k.name, quoted(d.deleted), end)
	}
}

func quoted(names []string) string { return "'" + strings.Join(names, "', '") + "'" }
