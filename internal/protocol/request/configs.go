package request

import (
	"context"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Config is one setting in a DescribeConfigs response.
type Config = kmsg.DescribeConfigsResponseResourceConfig

// NewDescribeConfigs builds a DescribeConfigs request for the named resources of one kind. Without
// keys it requests all their settings.
func NewDescribeConfigs(kind kmsg.ConfigResourceType, names []string, keys ...string) *kmsg.DescribeConfigsRequest {
	req := kmsg.NewPtrDescribeConfigsRequest()
	for _, name := range names {
		resource := kmsg.DescribeConfigsRequestResource{ResourceType: kind, ResourceName: name, ConfigNames: keys}
		req.Resources = append(req.Resources, resource)
	}
	return req
}

// NewDescribeBrokerConfigs is like [NewDescribeConfigs], but requests the settings of one broker.
// The request must be sent to that broker.
func NewDescribeBrokerConfigs(broker int32, keys ...string) *kmsg.DescribeConfigsRequest {
	return NewDescribeConfigs(kmsg.ConfigResourceTypeBroker, []string{strconv.Itoa(int(broker))}, keys...)
}

// DescribeConfigs sends a request for exactly one resource, and returns the settings of that
// resource.
func DescribeConfigs(ctx context.Context, to kmsg.Requestor, req *kmsg.DescribeConfigsRequest, errorOf ErrorFunc) ([]Config, error) {
	resp, err := req.RequestWith(ctx, to)
	if err != nil {
		return nil, err
	}
	if len(resp.Resources) != 1 {
		return nil, ErrIncomplete
	}
	r := resp.Resources[0]
	return r.Configs, errorOf(r.ErrorCode, r.ErrorMessage)
}

// ConfigEdit is a change of one setting in an IncrementalAlterConfigs request.
type ConfigEdit = kmsg.IncrementalAlterConfigsRequestResourceConfig

// ConfigEdits maps resource names to the changes of their settings.
type ConfigEdits map[string][]ConfigEdit

// SetConfig returns the edit that sets key to value.
func SetConfig(key, value string) ConfigEdit {
	return ConfigEdit{Name: key, Op: kmsg.IncrementalAlterConfigOpSet, Value: &value}
}

// DeleteConfig returns the edit that removes the dynamic value of key.
func DeleteConfig(key string) ConfigEdit {
	return ConfigEdit{Name: key, Op: kmsg.IncrementalAlterConfigOpDelete}
}

// NewAlterConfigs builds an IncrementalAlterConfigs request for resources of one kind, sorted by
// name.
func NewAlterConfigs(kind kmsg.ConfigResourceType, edits ConfigEdits) *kmsg.IncrementalAlterConfigsRequest {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	for _, name := range slices.Sorted(maps.Keys(edits)) {
		r := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: name, Configs: edits[name]}
		req.Resources = append(req.Resources, r)
	}
	return req
}

// AlterConfigs sends req, and returns the error of the first resource that failed. The other
// resources may have been changed.
func AlterConfigs(ctx context.Context, to kmsg.Requestor, req *kmsg.IncrementalAlterConfigsRequest, errorOf ErrorFunc) error {
	resp, err := req.RequestWith(ctx, to)
	if err != nil {
		return err
	}
	for _, r := range resp.Resources {
		if err := errorOf(r.ErrorCode, r.ErrorMessage); err != nil {
			return err
		}
	}
	if len(resp.Resources) != len(req.Resources) {
		return ErrIncomplete
	}
	return nil
}
