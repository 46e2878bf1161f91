package broker

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// IncrementalAlterConfigs: versions 0-1 (KIP-339, KIP-412 loggers, KIP-714 client metrics, KIP-848
// groups).
//
// This node applies changes of its log levels, which are not stored, and validates changes of its
// own configuration. The controller validates the other changes, and stores the configurations.
func (n *node) incrementalAlterConfigs(ctx context.Context, r *server.Request) {
	req := r.Body.(*kmsg.IncrementalAlterConfigsRequest)
	answers := newAlterAnswers(req.Resources, func(res *kmsg.IncrementalAlterConfigsRequestResource) configResource {
		return configResource{res.ResourceType, res.ResourceName}
	})
	forward := *req
	forward.Resources = nil
	for i, res := range req.Resources {
		answer := &answers[i]
		if answer.done || !answer.noteCheck(checkIncremental(&res)) {
			continue
		}
		removal, removesCordon := asCordonRemoval(n.image(), res)
		switch {
		case removesCordon:
			res = removal
		case res.ResourceType == kmsg.ConfigResourceTypeBrokerLogger:
			answer.noteCheck(n.alterLoggers(&res, req.ValidateOnly))
			answer.done = true
		case res.ResourceType == kmsg.ConfigResourceTypeBroker:
			answer.noteCheck(n.checkBrokerAlteration(&res))
		}
		if !answer.done {
			forward.Resources = append(forward.Resources, res)
		}
	}
	n.forwardAlter(ctx, r, &forward, len(forward.Resources), func(resp kmsg.Response) {
		got, out := resp.(*kmsg.IncrementalAlterConfigsResponse), kmsg.NewPtrIncrementalAlterConfigsResponse()
		out.ThrottleMillis, out.Resources = got.ThrottleMillis, mergeAlterResults(answers, got.Resources)
		n.replyToAlter(r, out, answers, req.ValidateOnly)
	})
}

// configResource identifies a topic, broker or other resource with a configuration. It is used as a
// map key, because a request may name too many resources for a linear search.
type configResource struct {
	kind kmsg.ConfigResourceType
	name string
}

// checkIncremental checks the changes of one resource for duplicate keys, null values and an
// unknown resource type.
func checkIncremental(res *kmsg.IncrementalAlterConfigsRequestResource) error {
	var null []string
	seen := map[string]bool{}
	for _, c := range res.Configs {
		if seen[c.Name] {
			return invalidRequest("Error due to duplicate config keys")
		}
		seen[c.Name] = true
		if c.Value == nil && config.Op(c.Op) != config.OpDelete {
			null = append(null, c.Name)
		}
	}
	if len(null) > 0 {
		return invalidRequest("Null value not supported for : %s", strings.Join(null, ", "))
	}
	return knownResource(res.ResourceType)
}

func knownResource(kind kmsg.ConfigResourceType) error {
	switch kind {
	case kmsg.ConfigResourceTypeTopic, kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeBrokerLogger,
		kmsg.ConfigResourceTypeClientMetrics, kmsg.ConfigResourceTypeGroupConfig:
		return nil
	}
	return invalidRequest("Unknown resource type %d", kind)
}

// checkBrokerAlteration validates the dynamic configuration that a broker would have after the
// changes in res. An empty resource name selects the defaults of all brokers.
func (n *node) checkBrokerAlteration(res *kmsg.IncrementalAlterConfigsRequestResource) error {
	props := map[string]string{}
	maps.Copy(props, n.image().Config(metadata.BrokerConfig, res.ResourceName))
	named := map[string]bool{}
	for _, c := range res.Configs {
		named[c.Name] = true
		if err := config.Apply(config.ScopeBroker, props, config.Op(c.Op), c.Name, deref(c.Value)); err != nil {
			return invalidBrokerConfig(err)
		}
	}
	return n.checkBrokerProps(res.ResourceName, props, named)
}

// checkBrokerProps validates a change of a broker's dynamic configuration. The arguments are:
//
//   - name: the broker's id, or "" for the cluster-wide defaults
//   - props: the complete dynamic configuration after the change
//   - named: the keys that the request changes
func (n *node) checkBrokerProps(name string, props map[string]string, named map[string]bool) error {
	props = config.WithoutMirrors(props) // The controller checks these.
	// A broker accepts changes only for its own id, whereas a controller accepts them for any
	// broker.
	if name != "" && n.isBroker {
		if err := n.checkNodeID(name, "Node", "Unexpected broker id, expected %d, but received %s"); err != nil {
			return err
		}
		// Refuse an invalid cordoned.log.dirs only if this request sets it. The stored value may
		// name a directory that was since removed from log.dirs, and must not block other changes
		// or its own deletion.
		if err := n.config.Load().CheckCordoned(props); err != nil && named[config.CordonKey] && props[config.CordonKey] != "" {
			return invalidBrokerConfig(err)
		}
	}
	for _, key := range sortedKeys(named) {
		if err := n.config.Load().CheckLockout(key, props[key]); err != nil {
			return invalidBrokerConfig(err)
		}
	}
	if !n.usesConfigOf(name) {
		return n.checkForOtherNode(name, props, named)
	}
	if err := config.ValidateBrokerUpdate(n.config.Load(), props, name != ""); err != nil {
		return invalidBrokerConfig(err)
	}
	next, err := n.resolveChange(name, props, named)
	if err != nil || name == "" || !n.isBroker {
		return err
	}
	if err := n.checkListeners(next); err != nil {
		return invalidRequest("%s", next.Redact(messageOf(err)))
	}
	return nil
}

// invalidBrokerConfig returns INVALID_REQUEST, which Kafka uses for an invalid broker configuration
// (KAFKA-13609).
func invalidBrokerConfig(err error) error {
	text := err.Error()
	for _, e := range []error{config.ErrNotDynamic, config.ErrUnknownKey} {
		text = strings.TrimPrefix(text, e.Error()+": ")
	}
	return refused{kerr.InvalidRequest, text}
}

func invalidConfig(format string, args ...any) error {
	return refused{kerr.InvalidConfig, fmt.Sprintf(format, args...)}
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
