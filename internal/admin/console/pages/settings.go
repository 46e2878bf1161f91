package pages

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/console/view"
	"gregor/internal/config"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// settings says whose settings a page shows: those of a topic, a group or a broker.
type settings string

const (
	topicSettings  settings = "topic"
	groupSettings  settings = "group"
	brokerSettings settings = "broker"
)

type setting = kmsg.DescribeConfigsResponseResourceConfig

func settingsRoute(menu string, s settings) Route {
	return Route{Path: s.path(), menu: menu, show: s.show, actions: []action{
		{"set", s.alter, "The setting is changed."},
		{"unset", s.alter, "The setting is inherited again."},
	}}
}

func (s settings) path() string { return "/" + string(s) + "/settings" }

// resource returns the resource type for config requests, and the broker to send them to.
func (s settings) resource(r *Request, name string) (kmsg.ConfigResourceType, kmsg.Requestor, error) {
	switch s {
	case topicSettings:
		return kmsg.ConfigResourceTypeTopic, r.Kafka, nil
	case groupSettings:
		return kmsg.ConfigResourceTypeGroupConfig, r.Kafka, nil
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
	rank := map[kmsg.ConfigSource]int{kmsg.ConfigSourceStaticBrokerConfig: 1, kmsg.ConfigSourceDefaultConfig: 2}
	slices.SortFunc(configs, func(a, b setting) int { return cmp.Or(rank[a.Source]-rank[b.Source], cmp.Compare(a.Name, b.Name)) })
	return configs, err
}

func (s settings) show(ctx context.Context, r *Request, p *view.Page) (err error) {
	switch s {
	case topicSettings:
		_, err = topicPage(ctx, r, p)
	case groupSettings:
		_, err = groupPage(ctx, r, p)
	default:
		p.Title = "Broker " + r.name()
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
		s.showOne(r, p, all[i])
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

func (s settings) showOne(r *Request, p *view.Page, c setting) {
	table := view.Paged(r.Query, "sources", "Source (the first counts), Setting, Value", c.ConfigSynonyms,
		func(from kmsg.DescribeConfigsResponseResourceConfigConfigSynonym) view.Row {
			return view.Row{source(from.Source), view.Text(from.Name), settingValue(from.Name, from.Value, c.IsSensitive)}
		})
	if len(table.Rows) == 0 {
		table.Rows = []view.Row{{source(c.Source), view.Text(c.Name), settingValue(c.Name, c.Value, c.IsSensitive)}}
	}
	p.Add(view.Section{Title: c.Name, Note: text(c.Documentation) + s.typeNote(c.Name), Table: table})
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
	if source(c.Source).Text == "this "+string(s) {
		forms = append(forms, view.Act("unset", "Remove this value", "The value of the next source will count."))
	}
	for _, form := range forms {
		if s.risky(c.Name) || config.IsCleanupKey(c.Name) {
			form = form.Confirmed(r.name())
		}
		p.Add(form)
	}
}

// typeNote returns a sentence with the type and the valid values of a setting, or "" if the setting
// is unknown.
func (s settings) typeNote(key string) string {
	scope := map[settings]config.Scope{
		topicSettings: config.ScopeTopic, groupSettings: config.ScopeGroup, brokerSettings: config.ScopeBroker,
	}[s]
	k := config.Lookup(scope, key)
	if k == nil {
		return ""
	}
	return " Type: " + k.TypeInWords() + "."
}

// risky reports whether every change of a setting needs confirmation, because it can lock out
// clients or disable a safeguard.
func (s settings) risky(key string) bool {
	return s == brokerSettings || key == "unclean.leader.election.enable" ||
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
	unconfirmed := r.confirmed(r.name())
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
		change = request.SetConfig(change.Name, r.field("value"))
	}
	kind, at, err := s.resource(r, r.name())
	if err == nil {
		err = s.confirmChange(ctx, r, change.Name, change.Value)
	}
	if err != nil {
		return err
	}
	req := request.NewAlterConfigs(kind, request.ConfigEdits{r.name(): {change}})
	return request.AlterConfigs(ctx, at, req, cluster.Refusal)
}

func source(s kmsg.ConfigSource) view.Cell {
	switch s {
	case kmsg.ConfigSourceDynamicTopicConfig:
		return view.Text("this topic").As(view.Good)
	case kmsg.ConfigSourceGroupConfig:
		return view.Text("this group").As(view.Good)
	case kmsg.ConfigSourceDynamicBrokerConfig:
		return view.Text("this broker").As(view.Good)
	case kmsg.ConfigSourceDynamicDefaultBrokerConfig:
		return view.Text("all brokers").As(view.Good)
	case kmsg.ConfigSourceStaticBrokerConfig:
		return view.Text("the broker's file").As(view.Good)
	}
	return view.Text("default").As(view.Muted)
}

// settingValue returns the cell for a setting's value. It hides secrets, and adds a readable form
// of large durations and sizes.
func settingValue(key string, value *string, secret bool) view.Cell {
	const dayMs = 24 * 60 * 60 * 1000
	shown := text(value)
	switch n, _ := strconv.ParseInt(shown, 10, 64); {
	case secret:
		return view.Text("secret").As(view.Muted)
	case value == nil:
		return view.Text("not set").As(view.Muted)
	case n == math.MaxInt64:
		shown += " (no limit)"
	case strings.HasSuffix(key, ".ms") && n > dayMs:
		shown += fmt.Sprintf(" (%.4g days)", float64(n)/dayMs)
	case strings.HasSuffix(key, ".ms") && n >= 1000:
		shown += fmt.Sprintf(" (%s)", time.Duration(n)*time.Millisecond)
	case strings.HasSuffix(key, ".bytes") && n >= 1024:
		shown += " (" + view.Size(n) + ")"
	}
	return view.Text(shown).As(view.Code)
}

func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}
