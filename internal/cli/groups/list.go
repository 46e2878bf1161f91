package groups

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/base/lists"
	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Listing is a group as --list shows it.
type Listing struct {
	Group        string `json:"group"`
	Type         string `json:"type"`
	ProtocolType string `json:"protocolType"`
	State        string `json:"state"`
}

var consumerGroupTypes = []string{"Consumer", "Classic"}

func (f *consumerTool) runList(ctx context.Context, c *groupsClient) error {
	states, err := oneOfList("state", f.state.Value(), f.kind.states)
	if err != nil {
		return err
	}
	types, err := oneOfList("types", f.types.Value(), consumerGroupTypes)
	if err != nil {
		return err
	}
	groups, err := c.listGroups(ctx, f.kind, states, types)
	if err != nil {
		return err
	}
	if f.JSON() || !anySeen(f.state, f.types) {
		return f.printNames(c.io, groups)
	}
	header := []string{"GROUP"}
	if f.types.Seen() {
		header = append(header, "TYPE")
	}
	if f.state.Seen() {
		header = append(header, "STATE")
	}
	width := 15
	for _, g := range groups {
		width = max(width, len(tool.Cell(g.Group)))
	}
	line := func(words []string) {
		text := fmt.Sprintf("%-*s", width+10, words[0])
		for _, w := range words[1:] {
			text += fmt.Sprintf(" %-20s", w)
		}
		fmt.Fprintln(c.io.Out, text)
	}
	line(header)
	for _, g := range groups {
		words := []string{tool.Cell(g.Group)}
		if f.types.Seen() {
			words = append(words, g.Type)
		}
		if f.state.Seen() {
			words = append(words, g.State)
		}
		line(words)
	}
	return nil
}

// runList lists share groups or streams groups.
func (f *options) runList(ctx context.Context, c *groupsClient) error {
	states, err := oneOfList("state", f.state.Value(), f.kind.states)
	if err != nil {
		return err
	}
	groups, err := c.listGroups(ctx, f.kind, states, nil)
	if err != nil {
		return err
	}
	if f.JSON() || !f.state.Seen() {
		return f.printNames(c.io, groups)
	}
	t := newTable(growing("GROUP", 15), last("STATE"))
	for _, g := range groups {
		t.add(g.Group, g.State)
	}
	fmt.Fprint(c.io.Out, t)
	return nil
}

// printNames prints one group name per line, or the groups as JSON.
func (f *options) printNames(io tool.IO, groups []Listing) error {
	if f.JSON() {
		return tool.PrintJSON(io.Out, append([]Listing{}, groups...))
	}
	for _, g := range groups {
		fmt.Fprintln(io.Out, tool.Cell(g.Group))
	}
	return nil
}

// oneOfList parses a comma-separated list of names from valid. Like Kafka, it ignores case.
func oneOfList(what, text string, valid []string) ([]string, error) {
	if text == "" {
		return nil, nil
	}
	var names []string
	for _, word := range strings.Split(text, ",") {
		i := slices.IndexFunc(valid, func(v string) bool { return strings.EqualFold(v, strings.TrimSpace(word)) })
		if i < 0 {
			return nil, tool.Usagef("Invalid %s list '%s'. Valid %s are: %s",
				what, text, strings.TrimSuffix(what, "s")+"s", strings.Join(valid, ", "))
		}
		names = append(names, valid[i])
	}
	return names, nil
}

// listGroups returns the groups of one kind, sorted by name. states and types are optional filters.
func (c *groupsClient) listGroups(ctx context.Context, k kind, states, types []string) ([]Listing, error) {
	all, err := ListAll(ctx, c.kafka, states, types)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(all, func(g Listing) bool { return !k.has(g) }), nil
}

// ListAll asks every broker for the groups it coordinates, of every kind, and sorts them by name.
func ListAll(ctx context.Context, cl *kgo.Client, states, types []string) ([]Listing, error) {
	req := kmsg.NewPtrListGroupsRequest()
	req.StatesFilter, req.TypesFilter = states, types
	var groups []Listing
	for _, shard := range cl.RequestSharded(ctx, req) {
		if shard.Err != nil {
			return nil, shard.Err
		}
		resp := shard.Resp.(*kmsg.ListGroupsResponse)
		if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
			return nil, &groupError{err: err}
		}
		for _, g := range resp.Groups {
			listed := Listing{Group: g.Group, Type: capital(g.GroupType), ProtocolType: g.ProtocolType, State: g.GroupState}
			if listed.Type == "" {
				listed.Type = "Classic"
			}
			if len(states) > 0 && !lists.ContainsFold(states, listed.State) || len(types) > 0 && !lists.ContainsFold(types, listed.Type) {
				continue
			}
			groups = append(groups, listed)
		}
	}
	slices.SortFunc(groups, func(a, b Listing) int { return strings.Compare(a.Group, b.Group) })
	return groups, nil
}

// capital returns the form in which Kafka prints a group's type: Classic, Consumer, Share.
func capital(word string) string {
	if word == "" {
		return ""
	}
	return strings.ToUpper(word[:1]) + strings.ToLower(word[1:])
}
