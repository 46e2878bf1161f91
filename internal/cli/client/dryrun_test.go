package client

import (
	"errors"
	"io"
	"testing"

	"gregor/internal/cli/tool"
	"gregor/internal/cli/tooltest"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// In a dry run, the client must refuse to send any request that could change the cluster. It must
// stay usable afterwards.
func TestDryRunSendsNoChange(t *testing.T) {
	oldBroker := kversion.Stable()
	oldBroker.SetMaxKeyVersion(kmsg.UpdateFeatures.Int16(), 0)
	oldBroker.SetMaxKeyVersion(kmsg.Metadata.Int16(), 3)
	named := []kmsg.MetadataRequestTopic{{Topic: new("t")}}
	for name, c := range map[string]struct {
		req      kmsg.Request
		versions *kversion.Versions
		refused  bool
	}{
		"a deletion":                      {req: &kmsg.DeleteGroupsRequest{Groups: []string{"g"}}, refused: true},
		"a commit":                        {req: &kmsg.OffsetCommitRequest{Group: "g"}, refused: true},
		"a description":                   {req: &kmsg.DescribeGroupsRequest{Groups: []string{"g"}}},
		"metadata":                        {req: &kmsg.MetadataRequest{Topics: named}},
		"metadata that creates":           {req: &kmsg.MetadataRequest{Topics: named, AllowAutoTopicCreation: true}, refused: true},
		"metadata of an old broker":       {req: &kmsg.MetadataRequest{Topics: named}, versions: oldBroker, refused: true},
		"an update of features":           {req: &kmsg.UpdateFeaturesRequest{}, refused: true},
		"its validation":                  {req: &kmsg.UpdateFeaturesRequest{ValidateOnly: true}},
		"its validation by an old broker": {req: &kmsg.UpdateFeaturesRequest{ValidateOnly: true}, versions: oldBroker, refused: true},
	} {
		t.Run(name, func(t *testing.T) {
			addr := tooltest.Broker(t, func(req kmsg.Request, _ kmsg.Response) {
				if c.refused {
					t.Errorf("the broker got %T", req)
				}
			})
			var opts []kgo.Opt
			if c.versions != nil {
				opts = append(opts, kgo.MaxVersions(c.versions))
			}
			client, err := New(tool.IO{Err: io.Discard, DryRun: true}, addr, nil, opts...)
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			_, err = client.SeedBrokers()[0].RetriableRequest(t.Context(), c.req)
			if _, refused := errors.AsType[*DryRunError](err); refused != c.refused || !refused && err != nil {
				t.Errorf("got the error %v, want a refusal: %v", err, c.refused)
			}
			if _, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), client); err != nil {
				t.Errorf("the next request: %v", err)
			}
		})
	}
}
