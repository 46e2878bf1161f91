package doctor

import (
	"context"
	"slices"
	"strings"

	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func (v *visit) brokerSettings(ctx context.Context) error {
	configs, err := request.DescribeConfigs(ctx, v.conn, request.NewDescribeBrokerConfigs(v.broker.ID), request.CodeOnly)
	if err == nil {
		v.broker.settings = readSettings(configs)
	}
	return err
}

func (c *collector) topicSettings(ctx context.Context, conn *connection) error {
	if len(c.facts.Topics) == 0 {
		return nil
	}
	var names []string
	waiting := map[string]*topic{}
	for _, t := range c.facts.Topics {
		waiting[t.Name] = t
		names = append(names, t.Name)
	}
	resp, err := request.NewDescribeConfigs(kmsg.ConfigResourceTypeTopic, names).RequestWith(ctx, conn)
	if err != nil {
		return err
	}
	for _, r := range resp.Resources {
		if t := waiting[r.ResourceName]; t != nil {
			delete(waiting, t.Name)
			if !c.recordGap(named("topic", t.Name), kerr.ErrorForCode(r.ErrorCode), checkMinISR, checkSettings, inBundle) {
				t.settings = readSettings(r.Configs)
			}
		}
	}
	if len(waiting) > 0 {
		return request.ErrIncomplete
	}
	return nil
}

// readSettings converts described configs to settings. It redacts secrets immediately, so that they
// cannot reach any output. It leaves out the sizes of socket buffers that nobody has set.
func readSettings(configs []request.Config) settings {
	s := settings{}
	for _, c := range configs {
		switch {
		case c.IsSensitive && c.Source != kmsg.ConfigSourceDefaultConfig:
			s[c.Name] = hidden
		case c.Value == nil:
		case c.Source == kmsg.ConfigSourceDefaultConfig && slices.Contains(socketBufferKeys, c.Name):
		case c.IsSensitive || looksSecret(c.Name, *c.Value):
			s[c.Name] = hidden
		default:
			s[c.Name] = *c.Value
		}
	}
	return s
}

const hidden = "[hidden]"

// looksSecret guesses whether a setting contains a secret, even if the broker does not mark it as
// sensitive. An example is a URL with a password or a token.
func looksSecret(name, value string) bool {
	for _, end := range []string{"password", "secret", ".key", ".token", "jaas.config"} {
		if strings.HasSuffix(strings.ToLower(name), end) {
			return true
		}
	}
	_, address, _ := strings.Cut(value, "://")
	return strings.ContainsAny(address, "@?")
}
