package broker

import (
	"context"
	"strings"

	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// AlterConfigs: versions 0-2 (KIP-133). It replaces the whole configuration of a resource.
// IncrementalAlterConfigs (KIP-339) is its successor.
func (n *node) alterConfigs(ctx context.Context, r *server.Request) {
	req := r.Body.(*kmsg.AlterConfigsRequest)
	answers := newAlterAnswers(req.Resources, func(res *kmsg.AlterConfigsRequestResource) configResource {
		return configResource{res.ResourceType, res.ResourceName}
	})
	forward := *req
	forward.Resources = nil
	for i, res := range req.Resources {
		if !answers[i].done && answers[i].noteCheck(n.checkAlter(&res)) {
			forward.Resources = append(forward.Resources, res)
		}
	}
	n.forwardAlter(ctx, r, &forward, len(forward.Resources), func(resp kmsg.Response) {
		got, out := resp.(*kmsg.AlterConfigsResponse), kmsg.NewPtrAlterConfigsResponse()
		out.ThrottleMillis, out.Resources = got.ThrottleMillis, mergeAlterResults(answers, got.Resources)
		n.replyToAlter(r, out, answers, req.ValidateOnly)
	})
}

func (n *node) checkAlter(res *kmsg.AlterConfigsRequestResource) error {
	props := map[string]string{}
	var null []string
	seen := map[string]bool{}
	for _, c := range res.Configs {
		if seen[c.Name] {
			return invalidRequest("Error due to duplicate config keys")
		}
		seen[c.Name] = true
		if c.Value == nil {
			null = append(null, c.Name)
			continue
		}
		props[c.Name] = *c.Value
	}
	if len(null) > 0 {
		return invalidRequest("Null value not supported for : %s", strings.Join(null, ", "))
	}
	switch res.ResourceType {
	case kmsg.ConfigResourceTypeBroker:
		return n.checkBrokerProps(res.ResourceName, props, seen)
	case kmsg.ConfigResourceTypeBrokerLogger:
		// Only IncrementalAlterConfigs supports loggers.
		return invalidRequest("Unknown resource type %d", res.ResourceType)
	}
	return knownResource(res.ResourceType)
}
