package authorize

import (
	"slices"

	"gregor/internal/config"
	"gregor/internal/controller"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// OnMirrors requires Alter on the cluster for a request that changes a mirror or acts as one.
// AlterConfigs on a topic must not be enough to open it, or to set its records aside.
func OnMirrors(c *Caller, req kmsg.Request) (kmsg.Response, func(kmsg.Response)) {
	if !concernsMirror(req) || c.MayCluster(toAlter) {
		return nil, nil
	}
	const text = "Changing a mirror needs Alter on the cluster, and so does restoring a backup."
	return controller.RefusalText(req, kerr.ClusterAuthorizationFailed, text), nil
}

func concernsMirror(r kmsg.Request) bool {
	isOfMirror := func(name string) bool { return name == config.MirrorKey || config.IsMirrorSetting(name) }
	switch req := r.(type) {
	case *kmsg.CreateTopicsRequest:
		return slices.ContainsFunc(req.Topics, func(t kmsg.CreateTopicsRequestTopic) bool {
			return slices.ContainsFunc(t.Configs, func(c kmsg.CreateTopicsRequestTopicConfig) bool {
				return isOfMirror(c.Name)
			})
		})
	case *kmsg.AlterConfigsRequest:
		return slices.ContainsFunc(req.Resources, func(r kmsg.AlterConfigsRequestResource) bool {
			return slices.ContainsFunc(r.Configs, func(c kmsg.AlterConfigsRequestResourceConfig) bool { return isOfMirror(c.Name) })
		})
	case *kmsg.IncrementalAlterConfigsRequest:
		return slices.ContainsFunc(req.Resources, func(r kmsg.IncrementalAlterConfigsRequestResource) bool {
			return slices.ContainsFunc(r.Configs, func(c kmsg.IncrementalAlterConfigsRequestResourceConfig) bool {
				return isOfMirror(c.Name)
			})
		})
	case *kmsg.CreatePartitionsRequest:
		return metadata.MirrorIn(&req.UnknownTags) != ""
	}
	return false
}
