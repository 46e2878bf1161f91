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
	answers := make([]alterAnswer, len(req.Resources))
	forward := *req
	forward.Resources = nil
	times := map[configResource]int{}
	for i := range req.Resources {
		times[configResource{req.Resources[i].ResourceType, req.Resources[i].ResourceName}]++
	}
	for i := range req.Resources {
		res := &req.Resources[i]
		answers[i] = alterAnswer{configResource: configResource{res.ResourceType, res.ResourceName}}
		removal, removesCordon := asCordonRemoval(n.image(), *res)
		switch {
		case times[answers[i].configResource] > 1:
			answers[i].fail(errResourceTwice)
		case removesCordon:
			forward.Resources = append(forward.Resources, removal)
		case res.ResourceType == kmsg.ConfigResourceTypeBrokerLogger:
			err := checkIncremental(res)
			if err == nil {
				err = n.alterLoggers(res, req.ValidateOnly)
			}
			answers[i].fail(err)
			answers[i].done = true
		default:
			err := checkIncremental(res)
			if err == nil && res.ResourceType == kmsg.ConfigResourceTypeBroker {
				err = n.checkBrokerAlteration(res)
			}
			answers[i].fail(err)
			if err == nil {
				forward.Resources = append(forward.Resources, *res)
			}
		}
	}
	reply := func(resp *kmsg.IncrementalAlterConfigsResponse) {
		results := make(map[configResource]*kmsg.IncrementalAlterConfigsResponseResource, len(resp.Resources))
		for i := range resp.Resources {
			results[configResource{resp.Resources[i].ResourceType, resp.Resources[i].ResourceName}] = &resp.Resources[i]
		}
		for i := range answers {
			a := &answers[i]
			if res := results[a.configResource]; !a.done && res != nil {
				a.code, a.message = res.ErrorCode, res.ErrorMessage
			} else if !a.done {
				a.code, a.message = kerr.UnknownServerError.Code, nil
			}
		}
		out := kmsg.NewPtrIncrementalAlterConfigsResponse()
		out.ThrottleMillis = resp.ThrottleMillis
		for _, a := range answers {
			m := kmsg.NewIncrementalAlterConfigsResponseResource()
			m.ResourceType, m.ResourceName, m.ErrorCode, m.ErrorMessage = a.kind, a.name, a.code, a.message
			out.Resources = append(out.Resources, m)
		}
		n.replyToAlter(r, out, answers, req.ValidateOnly)
	}
	if len(forward.Resources) == 0 {
		reply(kmsg.NewPtrIncrementalAlterConfigsResponse())
		return
	}
	n.controller.Do(context.WithoutCancel(ctx), callerOf(r), &forward, func(resp kmsg.Response) {
		reply(resp.(*kmsg.IncrementalAlterConfigsResponse))
	})
}

// configResource identifies a topic, broker or other resource with a configuration. It is used as a
// map key, because a request may name too many resources for a linear search.
type configResource struct {
	kind kmsg.ConfigResourceType
	name string
}

var errResourceTwice = invalidRequest("Each resource must appear at most once.")

// alterAnswer is the answer for one resource. done means that this broker has answered it without the controller.
type alterAnswer struct {
	configResource
	code    int16
	message *string
	done    bool
}

func (a *alterAnswer) fail(err error) {
	if err == nil {
		return
	}
	a.done = true
	a.code, a.message = codeOf(err), new(messageOf(err))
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

// checkBrokerAlteration checks the configuration that the broker would have after the change. An empty name means all
// brokers.
func (n *node) checkBrokerAlteration(res *kmsg.IncrementalAlterConfigsRequestResource) error {
	props := map[string]string{}
	maps.Copy(props, n.image().Config(metadata.BrokerConfig, res.ResourceName))
	named := map[string]bool{}
	for _, c := range res.Configs {
		named[c.Name] = true
		value := ""
		if c.Value != nil {
			value = *c.Value
		}
		if err := config.Apply(config.ScopeBroker, props, config.Op(c.Op), c.Name, value); err != nil {
			return invalidBrokerConfig(err)
		}
	}
	return n.checkBrokerProps(res.ResourceName, props, named)
}

// checkBrokerProps validates props, the complete dynamic configuration of the broker with the given
// name, or the cluster-wide defaults if name is empty. named contains the keys that the request
// changes.
func (n *node) checkBrokerProps(name string, props map[string]string, named map[string]bool) error {
	if name != "" && n.isBroker { // a controller accepts changes for every broker
		if err := n.isThisBroker(name, "Node", "Unexpected broker id, expected %d, but received %s"); err != nil {
			return err
		}
		// Refuse an invalid cordoned.log.dirs only if this request sets it. The stored value may
		// name a directory that was since removed from log.dirs, and must not block other changes
		// or its own deletion.
		if err := n.config.Load().CheckCordoned(props); err != nil && named[cordonKey] && props[cordonKey] != "" {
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

// invalidBrokerConfig returns INVALID_REQUEST, which Kafka uses for an invalid broker configuration (KAFKA-13609).
func invalidBrokerConfig(err error) error {
	text := err.Error()
	for _, e := range []error{config.ErrNotDynamic, config.ErrUnknownKey} {
		text = strings.TrimPrefix(text, e.Error()+": ")
	}
	return &requestError{kerr.InvalidRequest, text}
}

func invalidConfig(format string, args ...any) error {
	return &requestError{kerr.InvalidConfig, fmt.Sprintf(format, args...)}
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
