package backup

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"gregor/internal/backup/create"
	"gregor/internal/protocol/request"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Apache Kafka 4.0 describes a leftover message.format.version as sensitive.
func TestATopicsUnknownSettingIsOnlyAWarning(t *testing.T) {
	t.Parallel()
	source := start(t)
	source.Run(compacted)
	o := source.options(newStore(t).archive())
	direct := o.Client
	leftover := request.Config{Name: "message.format.version", IsSensitive: true, Source: kmsg.ConfigSourceDynamicTopicConfig}
	o.Client = func(id int32) kmsg.Requestor {
		return request.Func(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
			resp, err := direct(id).Request(ctx, req)
			if described, is := resp.(*kmsg.DescribeConfigsResponse); is && err == nil {
				described.Resources[0].Configs = append(described.Resources[0].Configs, leftover)
			}
			return resp, err
		})
	}
	if g := kit.MustGet(create.Run(kit.Context(t), o)); !strings.Contains(fmt.Sprint(g.Missing), leftover.Name) {
		t.Errorf("the generation lacks %q, want the setting", g.Missing)
	}
}
