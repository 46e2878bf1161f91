package change

import (
	"slices"
	"strconv"
	"strings"

	"gregor/internal/auth/audit"
	"gregor/internal/config"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// hidden is the text that is logged in place of a value that may be a secret, as in Kafka.
const hidden = "[hidden]"

// shown returns the value of a setting, or "[hidden]" if the setting may be a secret.
func shown(scope config.Scope, name string, value *string) *string {
	if value != nil && config.MayBeSecret(scope, name) {
		return new(hidden)
	}
	return value
}

// setting adds a changed setting to the resource, or counts the setting as omitted if the resource
// would become too large.
func (res *resource) setting(name, operation string, value *string) {
	s := audit.Setting{Name: audit.Clip(name), Operation: operation}
	if value != nil {
		s.Value = new(audit.Clip(*value))
	}
	res.settingBytes += s.Size()
	if res.settingBytes > audit.MaxResourceBytes {
		res.OmittedSettings++
		return
	}
	res.Settings = append(res.Settings, s)
}

var (
	configTypes = map[kmsg.ConfigResourceType]string{
		kmsg.ConfigResourceTypeTopic: "topic", kmsg.ConfigResourceTypeBroker: "broker",
		kmsg.ConfigResourceTypeBrokerLogger:  "broker_logger",
		kmsg.ConfigResourceTypeClientMetrics: "client_metrics", kmsg.ConfigResourceTypeGroupConfig: "group",
	}
	configScopes = map[kmsg.ConfigResourceType]config.Scope{
		kmsg.ConfigResourceTypeTopic: config.ScopeTopic, kmsg.ConfigResourceTypeBroker: config.ScopeBroker,
		kmsg.ConfigResourceTypeClientMetrics: config.ScopeClientMetrics, kmsg.ConfigResourceTypeGroupConfig: config.ScopeGroup,
	}
	configOperations = map[kmsg.IncrementalAlterConfigOp]string{0: "set", 1: "delete", 2: "append", 3: "subtract"}
	logLevels        = []string{"TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL"}
)

func configured(kind kmsg.ConfigResourceType, name string) key {
	return named(nameOf(kind, configTypes), name)
}

// shownOf returns the value of a setting for the audit log, or "[hidden]" if it may be a secret.
// For a broker logger, only valid log levels are shown. For an unknown type of config resource, all
// values are hidden.
func shownOf(kind kmsg.ConfigResourceType, name string, value *string) *string {
	if scope, ok := configScopes[kind]; ok {
		return shown(scope, name, value)
	}
	if value == nil || kind == kmsg.ConfigResourceTypeBrokerLogger && slices.Contains(logLevels, strings.ToUpper(*value)) {
		return value
	}
	return new(hidden)
}

// AllSettings defines how to audit AlterConfigs, which also removes the settings that it does not
// name.
var AllSettings = kind(func(r *Record, req *kmsg.AlterConfigsRequest) {
	if req.ValidateOnly {
		return
	}
	for _, in := range req.Resources {
		r.ask(configured(in.ResourceType, in.ResourceName), func(res *resource) {
			res.value("replaces_all", "true")
			for _, c := range in.Configs {
				res.setting(c.Name, "set", shownOf(in.ResourceType, c.Name, c.Value))
			}
		})
	}
}, func(r *Record, resp *kmsg.AlterConfigsResponse) {
	for _, out := range resp.Resources {
		r.answer(configured(out.ResourceType, out.ResourceName), out.ErrorCode, nil)
	}
})

// Settings defines how to audit IncrementalAlterConfigs.
var Settings = kind(func(r *Record, req *kmsg.IncrementalAlterConfigsRequest) {
	if req.ValidateOnly {
		return
	}
	for _, in := range req.Resources {
		r.ask(configured(in.ResourceType, in.ResourceName), func(res *resource) {
			for _, c := range in.Configs {
				if c.Op == kmsg.IncrementalAlterConfigOpDelete {
					c.Value = nil
				}
				res.setting(c.Name, nameOf(c.Op, configOperations), shownOf(in.ResourceType, c.Name, c.Value))
			}
		})
	}
}, func(r *Record, resp *kmsg.IncrementalAlterConfigsResponse) {
	for _, out := range resp.Resources {
		r.answer(configured(out.ResourceType, out.ResourceName), out.ErrorCode, nil)
	}
})

// Quotas defines how to audit AlterClientQuotas.
var Quotas = kind(func(r *Record, req *kmsg.AlterClientQuotasRequest) {
	if req.ValidateOnly {
		return
	}
	for _, e := range req.Entries {
		r.ask(quotaEntity(e.Entity), func(res *resource) {
			for _, op := range e.Ops {
				if op.Remove {
					res.setting(op.Key, "delete", nil)
				} else {
					res.setting(op.Key, "set", new(strconv.FormatFloat(op.Value, 'f', -1, 64)))
				}
			}
		})
	}
}, func(r *Record, resp *kmsg.AlterClientQuotasResponse) {
	for _, e := range resp.Entries {
		r.answer(quotaEntity(e.Entity), e.ErrorCode, nil)
	}
})

// quotaEntity returns the key for a quota entity, such as `client-id=default,user="ann"`. It sorts
// the parts, because the response may list them in a different order.
func quotaEntity[E kmsg.AlterClientQuotasRequestEntryEntity | kmsg.AlterClientQuotasResponseEntryEntity](entity []E) key {
	var parts []string
	for _, e := range entity[:min(len(entity), maxListed)] {
		part, name := kmsg.AlterClientQuotasRequestEntryEntity(e), "default"
		if part.Name != nil {
			name = strconv.Quote(audit.Clip(*part.Name))
		}
		parts = append(parts, audit.Clip(part.Type)+"="+name)
	}
	slices.Sort(parts)
	return named("quota", audit.Clip(strings.Join(parts, ",")))
}
