package configs

import (
	"cmp"
	"testing"

	"gregor/internal/cli/tooltest"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func answerMetrics(req kmsg.Request, resp kmsg.Response, note func(string, ...any)) {
	switch r := resp.(type) {
	case *kmsg.ListConfigResourcesResponse:
		r.ConfigResources = []kmsg.ListConfigResourcesResponseConfigResource{{Name: "b"}, {Name: "a"}}
	case *kmsg.DescribeConfigsResponse:
		r.Resources = []kmsg.DescribeConfigsResponseResource{{Configs: []kmsg.DescribeConfigsResponseResourceConfig{
			{Name: "metrics", Value: new("*")}, {Name: "match", Value: new("")},
		}}}
	case *kmsg.IncrementalAlterConfigsResponse:
		resource := req.(*kmsg.IncrementalAlterConfigsRequest).Resources[0]
		if resource.ResourceName == "bad" {
			r.Resources = []kmsg.IncrementalAlterConfigsResponseResource{
				{ErrorCode: kerr.InvalidRequest.Code, ErrorMessage: new("Too short.")},
			}
			return
		}
		for _, c := range resource.Configs {
			note("%s %s=%s", c.Op, c.Name, *cmp.Or(c.Value, new("")))
		}
	}
}

func TestMetricsToolManagesSubscriptions(t *testing.T) {
	tooltest.RunCases(t, ClientMetricsCommand(), answerMetrics, []tooltest.Case{
		{Args: "--list", Out: "a\nb\n"},
		{Args: "--describe --name a", Out: "Client metrics configs for a are:\n  match=\n  metrics=*\n"},
		{Args: "--describe --name c --output json", Code: 1, Out: "[]\n", Err: "resource c doesn't exist"},
		{Args: "--alter --name a --metrics x,y --metrics z --interval=",
			Out: "Altered client metrics config for a.\n", Changes: "SET metrics=x,y,z; DELETE interval.ms="},
		{Args: "--delete --name a", Out: "Deleted client metrics config for a.\n",
			Changes: "DELETE interval.ms=; DELETE match=; DELETE metrics="},
		{Args: "--alter --name bad --interval 1", Code: 1, Out: "Error while executing client metrics command : Too short.\n"},
		{Args: "--alter --name a --interval 1s", Code: 1, Err: "Invalid interval value"},
		{Args: "--alter --name a --generate-name", Code: 1, Err: "One of --name or --generate-name"},
		{Args: "--delete", Code: 1, Err: "name must be specified"},
		{Args: "--delete --name a --metrics x", Code: 1, Err: "can't be used with"},
	})
}
