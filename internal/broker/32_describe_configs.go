package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"gregor/internal/config"
	"gregor/internal/controller"
	"gregor/internal/metadata"
	"gregor/internal/network/server"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// DescribeConfigs: versions 0-4 (KIP-226 sources and synonyms, KIP-412 loggers, KIP-569 types and
// documentation, KIP-714 client metrics, KIP-1043 groups).
//
// Unlike in Kafka, a resource that is named twice is described only once, because a description can
// be ten thousand times as large as its entry in the request.
//
// The documentation of a key is not Kafka's text. It states the type, the valid values, and the
// key's effect in gregor.
func (n *node) describeConfigs(_ context.Context, r *server.Request) {
	req := r.Body.(*kmsg.DescribeConfigsRequest)
	resp := kmsg.NewPtrDescribeConfigsResponse()
	seen := make(map[configResource]bool, len(req.Resources))
	for i := range req.Resources {
		requested := &req.Resources[i]
		key := configResource{requested.ResourceType, requested.ResourceName}
		if seen[key] {
			continue
		}
		seen[key] = true
		m := kmsg.NewDescribeConfigsResponseResource()
		m.ResourceType, m.ResourceName, m.ErrorMessage = requested.ResourceType, requested.ResourceName, new("")
		entries, err := n.describe(requested)
		if err != nil {
			m.ErrorCode, m.ErrorMessage = configErrorCode(err), new(messageOf(err))
			resp.Resources = append(resp.Resources, m)
			continue
		}
		for _, e := range entries {
			if len(requested.ConfigNames) > 0 && !slices.Contains(requested.ConfigNames, e.Name) {
				continue
			}
			m.Configs = append(m.Configs, configEntry(e, req))
		}
		resp.Resources = append(resp.Resources, m)
	}
	r.Reply(resp)
}

// describe returns the configuration of one resource.
func (n *node) describe(requested *kmsg.DescribeConfigsRequestResource) ([]config.Entry, error) {
	image, name := n.image(), requested.ResourceName
	switch requested.ResourceType {
	case kmsg.ConfigResourceTypeTopic:
		if err := metadata.ValidateTopicName(name); err != nil {
			return nil, refused{kerr.InvalidTopicException, err.Error()}
		}
		if image.Topic(name) == nil {
			return nil, refused{kerr.UnknownTopicOrPartition, ""}
		}
		overrides := image.Config(metadata.TopicConfig, name)
		v, err := config.Topic(n.config.Load(), overrides)
		if err != nil {
			return nil, err
		}
		entries := v.Describe()
		if n.showLongestRetention != nil {
			n.showLongestRetention(entries, overrides)
		}
		return entries, nil
	case kmsg.ConfigResourceTypeBroker:
		if name == "" {
			return n.config.DescribeDefaults(), nil
		}
		if err := n.checkNodeID(name, "Broker", "Unexpected broker id, expected %d or empty string, but received %s"); err != nil {
			return nil, err
		}
		return n.config.DescribeBroker(requested.ConfigNames...), nil
	case kmsg.ConfigResourceTypeBrokerLogger:
		if name == "" {
			return nil, invalidRequest("Broker id must not be empty")
		}
		if err := n.checkNodeID(name, "Broker", "Unexpected broker id, expected %d but received %s"); err != nil {
			return nil, err
		}
		return n.loggerEntries(), nil
	case kmsg.ConfigResourceTypeClientMetrics:
		if name == "" {
			return nil, invalidRequest("Client metrics subscription name must not be empty")
		}
		v, err := config.ClientMetrics(image.Config(metadata.ClientMetricsConfig, name))
		if err != nil {
			return nil, err
		}
		return v.Describe(), nil
	case kmsg.ConfigResourceTypeGroupConfig:
		if name == "" {
			return nil, invalidRequest("Group name must not be empty")
		}
		v, err := config.Group(n.config.Load(), image.Config(metadata.GroupConfig, name))
		if err != nil {
			return nil, err
		}
		return v.Describe(), nil
	}
	return nil, kerr.InvalidRequest
}

// checkNodeID returns an error unless name is the id of this broker, because a broker knows only
// its own configuration. Kafka words the error differently for each API: noun is "Broker" or
// "Node", and mismatchFormat is the message for a wrong id.
func (n *node) checkNodeID(name, noun, mismatchFormat string) error {
	id, err := strconv.ParseInt(name, 10, 32)
	if err != nil {
		return invalidRequest("%s id must be an integer, but it is: %s", noun, name)
	}
	if int32(id) != n.nodeID {
		return invalidRequest(mismatchFormat, n.nodeID, name)
	}
	return nil
}

func configEntry(e config.Entry, req *kmsg.DescribeConfigsRequest) kmsg.DescribeConfigsResponseResourceConfig {
	c := kmsg.NewDescribeConfigsResponseResourceConfig()
	c.Name, c.Value, c.ReadOnly, c.IsSensitive = e.Name, e.Value, e.ReadOnly, e.Sensitive
	if tooLongToSend(e.Value) {
		c.Value, c.IsSensitive = nil, true
	}
	c.Source, c.ConfigType = kmsg.ConfigSource(e.Source), kmsg.ConfigType(e.Type)
	c.IsDefault = e.Source == config.SourceDefault
	if req.IncludeSynonyms {
		for _, s := range e.Synonyms {
			syn := kmsg.NewDescribeConfigsResponseResourceConfigConfigSynonym()
			syn.Name, syn.Value, syn.Source = s.Name, s.Value, kmsg.ConfigSource(s.Source)
			if tooLongToSend(s.Value) {
				syn.Value = nil
			}
			c.ConfigSynonyms = append(c.ConfigSynonyms, syn)
		}
	}
	if req.IncludeDocumentation {
		c.Documentation = &e.Doc
	}
	return c
}

// tooLongToSend reports whether a value exceeds the protocol's limit for strings. A properties file
// can contain such a value, for example a long list in super.users. The value is withheld like a
// password, so the client sees that the key is set and can still read the other keys. Truncating
// would be unsafe, because a client could write the truncated value back.
func tooLongToSend(value *string) bool { return value != nil && len(*value) > wire.MaxStringBytes }

func invalidRequest(format string, args ...any) error {
	return refused{kerr.InvalidRequest, fmt.Sprintf(format, args...)}
}

// configErrorCode returns the code of the Kafka error that err wraps, or INVALID_CONFIG if it wraps
// none.
func configErrorCode(err error) int16 {
	if k, ok := errors.AsType[*kerr.Error](err); ok {
		return k.Code
	}
	return kerr.InvalidConfig.Code
}

// messageOf returns the text of err for the error message field of a response, truncated if
// necessary.
func messageOf(err error) string {
	if k, ok := err.(*kerr.Error); ok {
		return k.Description
	}
	return controller.ClipText(err.Error())
}
