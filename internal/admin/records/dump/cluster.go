package dump

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"gregor/internal/admin/records/scan"
	"gregor/internal/base/words"
	"gregor/internal/protocol/request"
	"gregor/internal/registry/client"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Reporter tells the user how the work goes. It must be safe for concurrent use.
type Reporter interface {
	// Progress is called often. The unit of done and total depends on the step.
	Progress(step string, done, total int64)
	Warn(text string)
}

// Topic is the topic that is saved or loaded, with the ways to reach it.
type Topic struct {
	Name     string
	Cluster  scan.Cluster
	Registry *client.Client // nil if there is none
	// NoSchemas says that the user does not want schemas, and needs no warning about them.
	NoSchemas bool
	// Patience is how long failing requests are repeated.
	Patience time.Duration
	Reporter Reporter
}

// ForgetAbsentRegistry is for a registry whose address is only a guess. If no registry is there,
// the topic is treated as one without a registry. Otherwise every binary number in a record would
// end a dump, because such a number looks like a schema id.
func (t *Topic) ForgetAbsentRegistry(ctx context.Context) {
	if t.Registry == nil {
		return
	}
	if _, err := t.Registry.Versions(ctx, t.Name+"-value", false); errors.Is(err, client.ErrNotThere) {
		t.Registry = nil
	}
}

// anyBroker lets the client choose the broker, and limits the wait for each answer.
func (t Topic) anyBroker() kmsg.Requestor { return request.WithTimeout(t.Cluster, t.Patience) }

func (t Topic) warnf(format string, args ...any) { t.Reporter.Warn(fmt.Sprintf(format, args...)) }

func (t Topic) warnUnresolved(count int64, advice string) {
	if count > 0 && !t.NoSchemas {
		t.warnf("The dump has no schema for %s that may begin with a schema id. Such bytes are loaded unchanged, "+
			"which is right for binary data, but in another registry an id names another schema.%s", keysOrValues(count), advice)
	}
}

func keysOrValues(count int64) string {
	if count == 1 {
		return "1 key or value"
	}
	return fmt.Sprintf("%d keys or values", count)
}

func (t Topic) denied(err error, operation string) error { return scan.Denied(err, operation, t.Name) }

// layout is the metadata of a topic and its cluster.
type layout struct {
	kmsg.MetadataResponseTopic
	clusterID string
	brokers   int
}

// layout also returns the facts about the cluster if the topic does not exist.
func (t Topic) layout(ctx context.Context) (layout, error) {
	resp, err := request.Metadata(ctx, t.anyBroker(), t.Name)
	if err != nil || len(resp.Topics) != 1 {
		return layout{}, cmp.Or(err, request.ErrIncomplete)
	}
	l := layout{MetadataResponseTopic: resp.Topics[0], brokers: len(resp.Brokers)}
	if resp.ClusterID != nil {
		l.clusterID = *resp.ClusterID
	}
	return l, t.denied(request.Answer(l.ErrorCode, nil), "Describe")
}

// settings returns the topic's own settings, and those that it inherits. Both are nil if the user
// may not read them.
func (t Topic) settings(ctx context.Context) (own, inherited settings, err error) {
	var configs []request.Config
	err = request.Retry(ctx, t.Patience, func() (err error) {
		req := request.NewDescribeConfigs(kmsg.ConfigResourceTypeTopic, []string{t.Name})
		configs, err = request.DescribeConfigs(ctx, t.anyBroker(), req, request.Answer)
		return err
	})
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return nil, nil, nil
	}
	own, inherited = settings{}, settings{}
	for _, c := range configs {
		switch {
		case c.Value == nil:
		case c.Source == kmsg.ConfigSourceDynamicTopicConfig:
			own[c.Name] = *c.Value
		default:
			inherited[c.Name] = *c.Value
		}
	}
	return own, inherited, err
}

// alterCommand returns the command that gives the topic some settings.
func (t Topic) alterCommand(s settings) string {
	var pairs []string
	for _, key := range s.keys() {
		pairs = append(pairs, key+"="+s[key])
	}
	return words.Command("gregor", "configs", "--bootstrap-server", "HOST:PORT", "--alter", "--topic", t.Name,
		"--add-config", strings.Join(pairs, ","))
}

// awaitLayout is like layout, for a topic that exists, but that some brokers may not know yet.
func (t Topic) awaitLayout(ctx context.Context) (l layout, err error) {
	err = request.Retry(ctx, t.Patience, func() (err error) {
		l, err = t.layout(ctx)
		return err
	})
	return l, err
}
