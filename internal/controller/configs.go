package controller

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"gregor/internal/config"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// alterConfigs handles AlterConfigs, which resets all settings that the request does not name. Only
// old clients use it.
func (m *machine) alterConfigs(e env, req *kmsg.AlterConfigsRequest) decision {
	resp := req.ResponseKind().(*kmsg.AlterConfigsResponse)
	var records []metadata.Record
	seen := map[metadata.ConfigResource]bool{}
	pending := m.newPendingSettings()
	for _, r := range req.Resources {
		resource := metadata.ConfigResource{Kind: metadata.ConfigKind(r.ResourceType), Name: r.ResourceName}
		next := map[string]string{}
		err := duplicate(seen, resource)
		for _, c := range r.Configs {
			if c.Value == nil {
				err = refuse(kerr.InvalidRequest, "Null value not supported for : %s", c.Name)
			} else {
				next[c.Name] = *c.Value
			}
		}
		if err == nil {
			m.keepMinISROfFile(e, resource, next)
			var made []metadata.Record
			made, err = m.changeConfig(e, pending, resource, next, slices.Collect(maps.Keys(next)))
			records = append(records, made...)
		}
		if changesTooMuch(records) {
			return decision{reply: failAll(req, errTooManyRecords)}
		}
		result := kmsg.NewAlterConfigsResponseResource()
		result.ResourceType, result.ResourceName = r.ResourceType, r.ResourceName
		err.put(&result.ErrorCode, &result.ErrorMessage)
		resp.Resources = append(resp.Resources, result)
	}
	return m.configsAltered(e, req, resp, req.ValidateOnly, records)
}

// incrementalAlterConfigs handles IncrementalAlterConfigs (KIP-339).
func (m *machine) incrementalAlterConfigs(e env, req *kmsg.IncrementalAlterConfigsRequest) decision {
	resp := req.ResponseKind().(*kmsg.IncrementalAlterConfigsResponse)
	var records []metadata.Record
	seen := map[metadata.ConfigResource]bool{}
	pending := m.newPendingSettings()
	for _, r := range req.Resources {
		resource := metadata.ConfigResource{Kind: metadata.ConfigKind(r.ResourceType), Name: r.ResourceName}
		err := duplicate(seen, resource)
		if err == nil {
			var made []metadata.Record
			made, err = m.alterResource(e, pending, resource, r.Configs)
			records = append(records, made...)
		}
		if changesTooMuch(records) {
			return decision{reply: failAll(req, errTooManyRecords)}
		}
		result := kmsg.NewIncrementalAlterConfigsResponseResource()
		result.ResourceType, result.ResourceName = r.ResourceType, r.ResourceName
		err.put(&result.ErrorCode, &result.ErrorMessage)
		resp.Resources = append(resp.Resources, result)
	}
	return m.configsAltered(e, req, resp, req.ValidateOnly, records)
}

// configsAltered returns the records and the reply for a configuration change. It handles two side
// effects: the change may allow unclean elections, and may require clearing the eligible leader
// replicas (ELR).
func (m *machine) configsAltered(e env, req kmsg.Request, resp kmsg.Response, validateOnly bool, records []metadata.Record) decision {
	if validateOnly {
		records = nil
	}
	m.uncleanElectionsNow(e, records)
	records = append(records, m.clearELR(records)...)
	if changesTooMuch(records) {
		return decision{reply: failAll(req, errTooManyRecords)}
	}
	return decision{records: records, reply: resp}
}

// changesTooMuch reports whether a change of settings has too many records. The new leader epochs
// of a mirrored topic do not count, or a topic with many partitions could never be opened. Only
// the size of a batch limits them.
func changesTooMuch(records []metadata.Record) bool {
	count := len(records)
	for i := 0; i < len(records) && count > maxRecordsPerRequest; i++ {
		if _, isEpoch := records[i].(*metadata.PartitionRecord); isEpoch {
			count--
		}
	}
	return count > maxRecordsPerRequest
}

// publishBalancingConfig publishes the balancing settings from the active controller's properties
// file to the brokers, as [config.ControllerBalancingKey]. It returns no record if the value is
// unchanged.
func (m *machine) publishBalancingConfig(e env) []metadata.Record {
	want := e.config.BalancingForBrokers()
	if want == m.hard.image.Config(metadata.BrokerConfig, "")[config.ControllerBalancingKey] {
		return nil
	}
	r := &metadata.ConfigRecord{ResourceType: int8(metadata.BrokerConfig), Name: config.ControllerBalancingKey}
	if want != "" {
		r.Value = &want
	}
	return []metadata.Record{r}
}

func duplicate(seen map[metadata.ConfigResource]bool, resource metadata.ConfigResource) *apiError {
	if seen[resource] {
		return refuse(kerr.InvalidRequest, "Each resource must appear at most once.")
	}
	seen[resource] = true
	return nil
}

func (m *machine) alterResource(
	e env, pending pendingSettings, resource metadata.ConfigResource, ops []kmsg.IncrementalAlterConfigsRequestResourceConfig,
) ([]metadata.Record, *apiError) {
	scope, err := configScope(resource)
	if err != nil {
		return nil, err
	}
	next := map[string]string{}
	maps.Copy(next, m.hard.image.Config(resource.Kind, resource.Name))
	named := map[string]bool{}
	for _, op := range ops {
		if named[op.Name] {
			return nil, refuse(kerr.InvalidRequest, "Error due to duplicate config keys")
		}
		named[op.Name] = true
		if op.Value == nil && op.Op != kmsg.IncrementalAlterConfigOpDelete {
			return nil, refuse(kerr.InvalidRequest, "Null value not supported for : %s", op.Name)
		}
		value := ""
		if op.Value != nil {
			value = *op.Value
		}
		if cerr := config.Apply(scope, next, config.Op(op.Op), op.Name, value); cerr != nil {
			return nil, configError(cerr)
		}
	}
	return m.changeConfig(e, pending, resource, next, slices.Collect(maps.Keys(named)))
}

// changeConfig returns the records that replace a resource's configuration with the settings in the
// next argument.
//
// The named argument lists the keys that the request mentions. For a broker, these keys are written
// even if their values are unchanged. That makes the broker reload files such as key stores
// (KAFKA-14136).
func (m *machine) changeConfig(
	e env, pending pendingSettings, resource metadata.ConfigResource, next map[string]string, named []string,
) ([]metadata.Record, *apiError) {
	old := m.hard.image.Config(resource.Kind, resource.Name)
	if resource.Kind == metadata.TopicConfig {
		if err := keepRemoteName(old, next); err != nil {
			return nil, err
		}
		if err := applyRestoreChange(old, next); err != nil {
			return nil, err
		}
	}
	var ofMirrors []metadata.Record
	var err *apiError
	switch resource.Kind {
	case metadata.TopicConfig:
		ofMirrors, err = m.applyMirrorChange(e, pending, resource.Name, old, next, named)
	case metadata.BrokerConfig:
		ofMirrors, err = m.applyMirrorSettings(e, pending, resource.Name, old, next, named)
	}
	if err != nil {
		return nil, err
	}
	if err := m.checkResource(e, resource, next); err != nil {
		return nil, err
	}
	if resource.Kind == metadata.TopicConfig && !config.IsTiered(old) {
		if err := m.checkStores(kerr.InvalidConfig, next, m.hard.image.Topic(resource.Name).Partitions...); err != nil {
			return nil, err
		}
	}
	if resource.Kind == metadata.TopicConfig && !config.IsProtected(old) {
		if err := m.beginProtection(pending, resource.Name, next, m.hard.image.Topic(resource.Name).Partitions, nil); err != nil {
			return nil, err
		}
	}
	keys := map[string]string{}
	maps.Copy(keys, old)
	maps.Copy(keys, next)
	force := map[string]bool{}
	for _, name := range named {
		keys[name] = ""
		force[name] = resource.Kind == metadata.BrokerConfig && !config.IsMirrorSetting(name)
	}
	var records []metadata.Record
	for _, name := range sortedNames(keys) {
		was, had := old[name]
		value, has := next[name]
		if had == has && was == value && !force[name] {
			continue
		}
		r := &metadata.ConfigRecord{ResourceType: int8(resource.Kind), ResourceName: resource.Name, Name: name}
		if has {
			r.Value = &value
		}
		if err := m.checkMinISR(r); err != nil {
			return nil, err
		}
		records = append(records, r)
	}
	if err := m.acceptUnlessProtected(pending, resource, next, named); err != nil {
		return nil, err
	}
	return append(records, ofMirrors...), nil
}

func configScope(resource metadata.ConfigResource) (config.Scope, *apiError) {
	switch resource.Kind {
	case metadata.TopicConfig:
		return config.ScopeTopic, nil
	case metadata.BrokerConfig:
		return config.ScopeBroker, nil
	case metadata.GroupConfig:
		return config.ScopeGroup, nil
	case metadata.ClientMetricsConfig:
		return config.ScopeClientMetrics, nil
	}
	return 0, refuse(kerr.InvalidRequest, "Unexpected resource type %s.", resource.Kind)
}

// checkResource checks that the resource exists and that its configuration would be valid.
func (m *machine) checkResource(e env, resource metadata.ConfigResource, next map[string]string) *apiError {
	var err error
	switch resource.Kind {
	case metadata.TopicConfig:
		if resource.Name == "" {
			return refuse(kerr.InvalidRequest, "Default topic resources are not allowed.")
		}
		if nerr := metadata.ValidateTopicName(resource.Name); nerr != nil {
			return refuse(kerr.InvalidTopicException, "%v", nerr)
		}
		old := m.hard.image.Config(resource.Kind, resource.Name)
		if refusal := checkRemoteLogConfig(resource.Name, old, next); refusal != nil {
			return refusal
		}
		err = m.validateTopic(e.config, resource.Name, old, next)
		if err == nil && m.hard.image.Topic(resource.Name) == nil {
			return refuse(kerr.UnknownTopicOrPartition, "The topic '%s' does not exist.", resource.Name)
		}
		if err == nil {
			return cmp.Or(m.checkSchemasCleanup(resource.Name, old, next), m.checkValidation(e.config, resource.Name, old, next))
		}
	case metadata.BrokerConfig:
		if resource.Name != "" {
			id, perr := strconv.ParseInt(resource.Name, 10, 32)
			if perr != nil {
				return refuse(kerr.InvalidRequest, "Unable to parse broker name as a base 10 number.")
			}
			if id < 0 {
				return refuse(kerr.InvalidRequest, "Invalid negative broker ID.")
			}
			if m.hard.image.Broker(int32(id)) == nil && m.hard.image.Controller(int32(id)) == nil {
				return refuse(kerr.BrokerIDNotRegistered, "No node with id %d found.", id)
			}
		}
		checked := config.WithoutProviders(config.WithoutMirrors(next))
		if resource.Name != "" { // The node that received the request has validated the ports.
			checked = config.WithoutPorts(checked)
		}
		err = config.ValidateBrokerUpdate(e.config, checked, resource.Name != "")
	case metadata.GroupConfig:
		if resource.Name == "" {
			return refuse(kerr.InvalidRequest, "Default group resources are not allowed.")
		}
		err = config.ValidateGroup(e.config, next)
	case metadata.ClientMetricsConfig:
		if resource.Name == "" {
			return refuse(kerr.InvalidRequest, "Default client metrics resources are not allowed.")
		}
		err = config.ValidateClientMetrics(next)
	default:
		_, serr := configScope(resource)
		return serr
	}
	if err != nil {
		return configError(err)
	}
	return nil
}

func sortedNames(configs map[string]string) []string { return slices.Sorted(maps.Keys(configs)) }
