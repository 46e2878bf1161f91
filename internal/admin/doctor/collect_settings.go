package doctor

import (
	"context"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func (v *visit) brokerSettings(ctx context.Context) error {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(int(v.broker.ID))}}
	resp, err := req.RequestWith(ctx, v.conn)
	if err != nil {
		return err
	}
	if len(resp.Resources) == 0 {
		return errIncomplete
	}
	v.broker.settings, err = readSettings(resp.Resources[0])
	return err
}

func (c *collector) topicSettings(ctx context.Context, conn *connection) error {
	if len(c.facts.Topics) == 0 {
		return nil
	}
	req := kmsg.NewPtrDescribeConfigsRequest()
	waiting := map[string]*topic{}
	for _, t := range c.facts.Topics {
		waiting[t.Name] = t
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: t.Name})
	}
	resp, err := req.RequestWith(ctx, conn)
	if err != nil {
		return err
	}
	for _, r := range resp.Resources {
		if t := waiting[r.ResourceName]; t != nil {
			delete(waiting, t.Name)
			t.settings, err = readSettings(r)
			c.missed(named("topic", t.Name), err, checkMinISR, checkSettings, inBundle)
		}
	}
	if len(waiting) > 0 {
		return errIncomplete
	}
	return nil
}

// readSettings drops secrets as they arrive, so that no output can have them.
func readSettings(r kmsg.DescribeConfigsResponseResource) (settings, error) {
	if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
		return nil, err
	}
	s := settings{}
	for _, c := range r.Configs {
		switch {
		case c.IsSensitive && c.Source != kmsg.ConfigSourceDefaultConfig:
			s[c.Name] = hidden
		case c.Value == nil:
		case c.IsSensitive || looksSecret(c.Name, *c.Value):
			s[c.Name] = hidden
		default:
			s[c.Name] = *c.Value
		}
	}
	return s, nil
}

const hidden = "[hidden]"

// looksSecret finds secrets that a broker does not mark, such as a URL with a login or a token.
func looksSecret(name, value string) bool {
	for _, end := range []string{"password", "secret", ".key", ".token", "jaas.config"} {
		if strings.HasSuffix(strings.ToLower(name), end) {
			return true
		}
	}
	_, address, _ := strings.Cut(value, "://")
	return strings.ContainsAny(address, "@?")
}
