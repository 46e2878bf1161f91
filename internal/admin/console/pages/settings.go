package pages

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/console/view"
	"gregor/internal/config"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// settings says whose settings a page shows: those of a topic, a group, a broker or all brokers.
type settings string

const (
	topicSettings   settings = "topic"
	groupSettings   settings = "group"
	brokerSettings  settings = "broker"
	clusterSettings settings = "cluster"
)

type setting = kmsg.DescribeConfigsResponseResourceConfig

func settingsRoute(menu string, s settings) Route {
	route := Route{Path: s.path(), menu: menu, show: s.show, actions: []action{
		{"set", s.alter, "The setting is changed."},
		{"unset", s.alter, "The setting is inherited again."},
	}}
	if s == clusterSettings {
		route.tab = "Settings"
	}
	return route
}

func (s settings) path() string { return "/" + string(s) + "/settings" }

func (s settings) scope() config.Scope {
	switch s {
	case topicSettings:
		return config.ScopeTopic
	case groupSettings:
		return config.ScopeGroup
	}
	return config.ScopeBroker
}

// owner returns the name that a user types to confirm a change.
func (s settings) owner(r *Request) string {
	if s == clusterSettings {
		return "all brokers"
	}
	return r.name()
}

// resource returns the resource type for config requests, and the broker to send them to.
func (s settings) resource(r *Request, name string) (kmsg.ConfigResourceType, kmsg.Requestor, error) {
	switch s {
	case topicSettings:
		return kmsg.ConfigResourceTypeTopic, r.Kafka, nil
	case groupSettings:
		return kmsg.ConfigResourceTypeGroupConfig, r.Kafka, nil
	case clusterSettings:
		// With a name, the request would be for one broker.
		if name != "" {
			return 0, nil, missing("page for all brokers with the name", name)
		}
		return kmsg.ConfigResourceTypeBroker, r.Kafka, nil
	}
	id, err := number[int32]("the broker", name)
	return kmsg.ConfigResourceTypeBroker, r.Kafka.At(id), err
}

// describe returns all settings of a resource: first dynamic values, then static values, and then
// defaults.
func (s settings) describe(ctx context.Context, r *Request, name string) ([]setting, error) {
	kind, at, err := s.resource(r, name)
	if err != nil {
		return nil, err
	}
	req := request.NewDescribeConfigs(kind, []string{name})
	req.IncludeSynonyms = true
	req.IncludeDocumentation = true
	configs, err := request.DescribeConfigs(ctx, at, req, cluster.Refusal)
	if err != nil {
		return nil, err
	}
	configs = append(configs, s.unset(configs)...)
	rank := map[kmsg.ConfigSource]int{kmsg.ConfigSourceStaticBrokerConfig: 1, kmsg.ConfigSourceDefaultConfig: 2}
	slices.SortFunc(configs, func(a, b setting) int { return cmp.Or(rank[a.Source]-rank[b.Source], cmp.Compare(a.Name, b.Name)) })
	return configs, nil
}

// unset returns the settings that a broker leaves out of its description while nobody has set them.
// These are the settings that Apache Kafka does not have, and all those for all brokers.
func (s settings) unset(described []setting) (all []setting) {
	for _, k := range config.Keys(s.scope()) {
		isOffered := !k.Internal && !k.Removed && (s != clusterSettings || k.Update == config.ClusterWide)
		if !isOffered || slices.ContainsFunc(described, func(c setting) bool { return c.Name == k.Name }) {
			continue
		}
		c := setting{
			Name: k.Name, Source: kmsg.ConfigSourceDefaultConfig, Documentation: new(k.Documentation()),
			ReadOnly: s == brokerSettings && k.Update == config.ReadOnly, IsSensitive: k.Sensitive(),
		}
		if s != clusterSettings && len(k.Inherits) == 0 { // Otherwise a broker's file may have a value.
			c.Value = k.Default
		}
		all = append(all, c)
	}
	return all
}

func (s settings) show(ctx context.Context, r *Request, p *view.Page) (err error) {
	switch s {
	case topicSettings:
		_, err = topicPage(ctx, r, p)
	case groupSettings:
		_, err = groupPage(ctx, r, p)
	case brokerSettings:
		p.Title = "Broker " + r.name()
	case clusterSettings:
		p.Title = "Settings for all brokers"
		p.Add(view.Section{Note: "A value here overrides the brokers' files. A value that was set for one broker overrides both."})
	}
	if err != nil {
		return err
	}
	all, err := s.describe(ctx, r, r.name())
	if err != nil {
		return err
	}
	if key := r.Query.Get("key"); key != "" {
		i := slices.IndexFunc(all, func(c setting) bool { return c.Name == key })
		if i < 0 {
			return missing("setting", key)
		}
		s.showOne(ctx, r, p, all[i])
		return nil
	}
	table := view.Paged(r.Query, "settings", "Setting, Value, Source, Meaning", all,
		func(c setting) view.Row {
			return view.Row{
				view.Text(c.Name).To(s.path(), "name", r.name(), "key", c.Name), settingValue(c.Name, c.Value, c.IsSensitive),
				source(c.Source), view.Sentences(text(c.Documentation)).As(view.Muted),
			}
		})
	p.Add(view.Section{Table: table})
	return nil
}

func (s settings) showOne(ctx context.Context, r *Request, p *view.Page, c setting) {
	about := view.Section{Title: c.Name, Note: text(c.Documentation)}
	k := config.Lookup(s.scope(), c.Name)
	if k != nil {
		about.Note += " " + formOf(k)
	}
	if s == clusterSettings {
		about.Table, about.Problem = valuesOfBrokers(ctx, r, c.Name)
	} else {
		about.Table = sourcesOf(r, c)
	}
	if s == brokerSettings && k != nil && k.Update == config.ClusterWide {
		about.Links = []view.Link{{Text: "Set it for all brokers", URL: view.URL(clusterSettings.path(), "key", c.Name)}}
	}
	p.Add(about)
	if c.ReadOnly {
		p.Add(view.Section{Note: "To change this setting, edit the broker's file and restart it."})
		return
	}
	input := view.Input("value", "Value", text(c.Value), "")
	if c.IsSensitive {
		input.Type = "password"
	}
	forms := []view.Section{view.Act("set", "Change setting", "", input)}
	if config.IsCleanupKey(c.Name) {
		forms[0].Form.ConfirmFor = "a value that removes records sooner"
	}
	if slices.Contains(config.BrokerCleanupKeys(), c.Name) {
		forms[0].Note = "This can remove records at once, from every topic that has no value of its own."
	}
	if from := source(c.Source).Text; from == "this "+string(s) || s == clusterSettings && from == s.owner(r) {
		forms = append(forms, view.Act("unset", "Remove this value", "The value of the next source will count."))
	}
	for _, form := range forms {
		if s.risky(c.Name) || config.IsCleanupKey(c.Name) {
			form = form.Confirmed(s.owner(r))
		}
		p.Add(form)
	}
}

// sourcesOf lists the values of a setting in order of precedence.
func sourcesOf(r *Request, c setting) *view.Table {
	table := view.Paged(r.Query, "sources", "Source (the first counts), Setting, Value", c.ConfigSynonyms,
		func(from kmsg.DescribeConfigsResponseResourceConfigConfigSynonym) view.Row {
			return view.Row{source(from.Source), view.Text(from.Name), settingValue(from.Name, from.Value, c.IsSensitive)}
		})
	if len(table.Rows) == 0 {
		table.Rows = []view.Row{{source(c.Source), view.Text(c.Name), settingValue(c.Name, c.Value, c.IsSensitive)}}
	}
	return table
}

// valuesOfBrokers lists the value that each running broker uses for a setting.
func valuesOfBrokers(ctx context.Context, r *Request, key string) (_ *view.Table, problem string) {
	answers, err := cluster.AskAll[*kmsg.DescribeConfigsResponse](ctx, r.Kafka, r.state.Up(),
		func(id int32) kmsg.Request { return request.NewDescribeBrokerConfigs(id, key) })
	table := view.Paged(r.Query, "brokers", "Broker, Value, Source", slices.Sorted(maps.Keys(answers)), func(id int32) view.Row {
		var c setting
		if described := answers[id].Resources; len(described) > 0 && len(described[0].Configs) > 0 {
			c = described[0].Configs[0]
		}
		link := view.Text(fmt.Sprint("Broker ", id)).To(brokerSettings.path(), "name", fmt.Sprint(id), "key", key)
		return view.Row{link, settingValue(key, c.Value, c.IsSensitive), source(c.Source)}
	})
	return table, incomplete("brokers", err)
}

// risky reports whether every change of a setting needs confirmation, because it can lock out
// clients or disable a safeguard.
func (s settings) risky(key string) bool {
	return s.scope() == config.ScopeBroker || key == "unclean.leader.election.enable" ||
		key == config.DeletionProtectionKey || key == config.RecoveryTimeoutKey
}

// topicValues returns the effective settings of the request's topic.
func topicValues(ctx context.Context, r *Request) (map[string]string, error) {
	all, err := topicSettings.describe(ctx, r, r.name())
	values := map[string]string{}
	for _, c := range all {
		values[c.Name] = text(c.Value)
	}
	return values, err
}

// confirmChange returns an error if a change needs a confirmation, and the request has none. value
// is nil for a removal.
func (s settings) confirmChange(ctx context.Context, r *Request, key string, value *string) error {
	unconfirmed := r.confirmed(s.owner(r))
	switch {
	case unconfirmed == nil || s.risky(key):
		return unconfirmed
	case !config.IsCleanupKey(key):
		return nil
	// The topic will inherit the brokers' value, which may differ per broker. Its effect is
	// unknown, so require confirmation.
	case value == nil:
		return unconfirmed
	}
	values, err := topicValues(ctx, r)
	if err != nil {
		return err
	}
	before := config.InheritedCleanup().With(values)
	if removal := config.RemovesSooner(before, before.With(map[string]string{key: *value})); removal != nil {
		return invalid("%s can remove records, so %v", removal, unconfirmed)
	}
	return nil
}

func (s settings) alter(ctx context.Context, r *Request) error {
	change := request.DeleteConfig(r.Query.Get("key"))
	if r.field("action") == "set" {
		value, err := typedValue(s.scope(), change.Name, r.field("value"))
		if err != nil {
			return err
		}
		change = request.SetConfig(change.Name, value)
	}
	kind, at, err := s.resource(r, r.name())
	if err != nil {
		return err
	}
	// Do not ask the user to confirm a change that the cluster will refuse.
	unconfirmed := s.confirmChange(ctx, r, change.Name, change.Value)
	req := request.NewAlterConfigs(kind, request.ConfigEdits{r.name(): {change}})
	req.ValidateOnly = unconfirmed != nil
	return cmp.Or(request.AlterConfigs(ctx, at, req, cluster.Refusal), unconfirmed)
}
