package migrate

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/internal/cli/migrate/kafka3"
	"gregor/internal/cli/server"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// resource has the settings of a node or a topic.
type resource struct {
	name    string // "node 1", "topic a"
	topic   string // "" for a node
	configs []kmsg.DescribeConfigsResponseResourceConfig
	node    int32 // the node's id; unused for a topic
}

func (r resource) value(name string) string {
	for _, c := range r.configs {
		if c.Name == name && c.Value != nil {
			return *c.Value
		}
	}
	return ""
}

// knowsRemovedSettings reports whether a node shows the value of a setting that Kafka 4 has
// removed. Kafka 4 lists such a line of its file too, but hides the value, as of any unknown name.
func (r resource) knowsRemovedSettings() bool { return r.value("log.message.format.version") != "" }

// settings fetches the configurations of all topics, and of all nodes that answer.
func (n *nodes) settings(ctx context.Context, c *cluster) (all []resource, err error) {
	describe := func(a address, kind string, req *kmsg.DescribeConfigsRequest) error {
		resp, err := req.RequestWith(ctx, a)
		if err == nil && len(resp.Resources) != len(req.Resources) {
			err = request.ErrIncomplete
		}
		if err != nil {
			return fmt.Errorf("cannot read the settings of %s %s: %w", kind, req.Resources[0].ResourceName, err)
		}
		for _, r := range resp.Resources {
			found := resource{name: kind + " " + r.ResourceName, configs: r.Configs}
			if r.ResourceType == kmsg.ConfigResourceTypeTopic {
				found.topic = r.ResourceName
			}
			if err := tool.Answer(r.ErrorCode, r.ErrorMessage); err != nil {
				return fmt.Errorf("cannot read the settings of %s: %w", found.name, err)
			}
			all = append(all, found)
		}
		return nil
	}
	for _, m := range c.nodes {
		if m.Program == gregor || m.Program == apache {
			if err := describe(n.member(m), "node", request.NewDescribeBrokerConfigs(m.ID)); err != nil {
				return nil, err
			}
			all[len(all)-1].node = m.ID
		}
	}
	var topics []string
	for _, p := range c.partitions {
		if p.Partition == 0 {
			topics = append(topics, p.Topic)
		}
	}
	for part := range slices.Chunk(topics, 500) {
		if err := describe(n.broker(), "topic", request.NewDescribeConfigs(kmsg.ConfigResourceTypeTopic, part)); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// judgeSettings adds the incompatible settings to the report. Each finding appears once, even if
// many nodes or topics share it.
func (g goal) judgeSettings(r *report, c *cluster, all []resource) {
	where, blocks := map[string][]string{}, map[string]bool{}
	for _, res := range all {
		for _, f := range g.judgeResource(c, res) {
			where[f.text] = append(where[f.text], res.name)
			blocks[f.text] = f.problem
		}
	}
	for _, text := range slices.Sorted(maps.Keys(where)) {
		if blocks[text] {
			r.problem("%s: %s.", some(where[text]), text)
		} else {
			r.warn("%s: %s.", some(where[text]), text)
		}
	}
}

// noteKafka3 adds what differs from Apache Kafka 3, if a broker runs that.
func (g goal) noteKafka3(r *report, c *cluster, all []resource) {
	old := slices.DeleteFunc(slices.Clone(all), func(res resource) bool {
		return res.topic != "" || c.node(res.node).Program != apache || !c.node(res.node).Registered || !res.knowsRemovedSettings()
	})
	if g.to == apache || len(old) == 0 {
		return
	}
	r.Notes = kafka3.Notes(func(name string) bool {
		return !slices.ContainsFunc(old, func(broker resource) bool { return !broker.sets(name) })
	})
}

// judgeResource returns the incompatibilities in the settings of a node or a topic.
func (g goal) judgeResource(c *cluster, res resource) (found []finding) {
	scope := config.ScopeTopic
	if res.topic == "" {
		scope = config.ScopeBroker
		found = g.judgeTiering(c, res)
	}
	for _, setting := range res.configs {
		isInherited := res.topic != "" && setting.Source != kmsg.ConfigSourceDynamicTopicConfig
		if setting.Source == kmsg.ConfigSourceDefaultConfig || isInherited || res.topic == "" && res.isAboutTiering(setting.Name) {
			continue
		}
		if text, problem := g.judgeSetting(scope, setting); text != "" {
			found = append(found, finding{text, problem})
		}
	}
	return found
}

// judgeSetting explains why a setting will not work after the migration, or returns "". problem is
// set if the setting blocks the migration. c.Value is nil for a sensitive setting.
func (g goal) judgeSetting(scope config.Scope, c kmsg.DescribeConfigsResponseResourceConfig) (text string, problem bool) {
	name, value := c.Name, c.Value
	k := config.Lookup(scope, name)
	for rest, ok := strings.CutPrefix(name, "listener.name."); k == nil && ok; {
		// Strip the listener name first, and the SASL mechanism in the next iteration.
		_, rest, ok = strings.Cut(rest, ".")
		k = config.Lookup(scope, rest)
	}
	switch {
	case g.to == apache && value != nil && metadata.ValidationOf("", map[string]string{name: *value}) != nil:
		return "Apache Kafka would accept records without a schema; delete " + name + " first", true
	case g.to == apache && k != nil && k.Own:
		return "Apache Kafka ignores " + name, false
	case g.to == apache:
		return "", false
	case config.IsProviderKey(name) && c.Source != kmsg.ConfigSourceStaticBrokerConfig:
		return name +
				" is a dynamic setting; put it into the properties file too, or gregor closes the listeners whose settings refer to that provider",
			false
	case k == nil && (config.IsProviderKey(name) || config.IsJava(name) && c.Source == kmsg.ConfigSourceStaticBrokerConfig):
		return "", false
	case kafka3.About(name) != "":
		return kafka3.About(name), false
	case k == nil:
		return "gregor ignores " + name + ", which is not a setting of Kafka", false
	case value == nil || *value == "" || k.Default != nil && strings.EqualFold(*value, *k.Default) ||
		k.Status == config.Irrelevant || k.IsBuiltIn(*value):
		return "", false
	case k.Status == config.Refused || k.Status == config.Later:
		return fmt.Sprintf("%s=%s: %s", name, *value, k.Effect()), k.Status == config.Refused
	case strings.Contains(k.Name, ".class") && !strings.HasPrefix(*value, "org.apache.kafka."):
		return fmt.Sprintf("%s=%s: gregor cannot load Java classes; use one that comes with Kafka", name, *value), true
	}
	if err := config.CheckImplementation(name, *value); err != nil {
		return err.Error(), true
	}
	if _, err := k.Parse(*value); err != nil {
		// In a properties file, a node corrects some values that only Kafka 3 accepts.
		_, corrected, _ := config.ParseBroker(map[string]string{name: *value})
		if c.Source == kmsg.ConfigSourceStaticBrokerConfig && name == k.Name && len(corrected) > 0 {
			return corrected[0].String(), false
		}
		return strings.TrimSuffix(err.Error(), "."), true
	}
	return "", false
}

// checkFile validates a properties file as a starting node would. This covers keys, certificates
// and logins, which brokers do not reveal to clients.
func checkFile(path string) *report {
	r := newReport()
	warnings, err := server.Check(path)
	if err != nil {
		r.problem("%s: %v", path, err)
	}
	props, err := server.Properties(path, nil)
	if err != nil {
		return r // Check has reported it.
	}
	for _, text := range kafka3.OfFile(props, warnings) {
		r.warn("%s: %s", path, text)
	}
	// A file does not tell which release of Kafka reads it.
	r.Notes = kafka3.Notes(func(name string) bool { return props[name] != "" })
	return r
}
