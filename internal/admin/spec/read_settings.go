package spec

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"gregor/internal/base/words"
	"gregor/internal/config"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// describedAtOnce limits a response to about a megabyte.
const describedAtOnce = 500

// resourceType returns the protocol's type for the settings of a part, and the source of those that
// the resource has itself.
func (p Part) resourceType() (kmsg.ConfigResourceType, kmsg.ConfigSource) {
	switch p {
	case Topics:
		return kmsg.ConfigResourceTypeTopic, kmsg.ConfigSourceDynamicTopicConfig
	case Groups:
		return kmsg.ConfigResourceTypeGroupConfig, kmsg.ConfigSourceGroupConfig
	}
	return kmsg.ConfigResourceTypeBroker, kmsg.ConfigSourceDynamicDefaultBrokerConfig
}

// describe calls each with the settings or the error of every resource, until it fails.
func (r *reader) describe(ctx context.Context, part Part, names []string, each func(string, []request.Config, error) error) error {
	ctx, cancel := context.WithCancel(ctx)
	var requests sync.WaitGroup
	defer requests.Wait()
	defer cancel()
	type answer struct {
		resp *kmsg.DescribeConfigsResponse
		err  error
	}
	// The broker works on the next request while this process decodes a response.
	var pending []chan answer
	for chunks := slices.Collect(slices.Chunk(names, describedAtOnce)); len(chunks)+len(pending) > 0; {
		if len(chunks) > 0 && len(pending) < 2 {
			some, answered := chunks[0], make(chan answer, 1)
			chunks, pending = chunks[1:], append(pending, answered)
			requests.Go(func() {
				resp, err := r.describeSome(ctx, part, some)
				answered <- answer{resp, err}
			})
			continue
		}
		next := <-pending[0]
		pending = pending[1:]
		if next.err != nil {
			return next.err
		}
		for _, result := range next.resp.Resources {
			if err := each(result.ResourceName, result.Configs, request.ErrorOf(result.ErrorCode, result.ErrorMessage)); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *reader) describeSome(ctx context.Context, part Part, names []string) (*kmsg.DescribeConfigsResponse, error) {
	kind, _ := part.resourceType()
	return ask(ctx, r.to(anyBroker), request.NewDescribeConfigs(kind, names), func(a *kmsg.DescribeConfigsResponse) error {
		if len(a.Resources) < len(names) {
			return request.ErrIncomplete
		}
		for _, result := range a.Resources {
			err := request.Answer(result.ErrorCode, result.ErrorMessage)
			if request.IsTransient(err) && !errors.Is(err, kerr.UnknownTopicOrPartition) {
				return err
			}
		}
		return nil
	})
}

// own returns the settings that a resource has itself, without its secrets.
func (r *reader) own(at Place, described []request.Config) (settings map[string]string) {
	_, source := at.Part.resourceType()
	var secrets []string
	for _, c := range described {
		if c.Source != source || isState(at.Part, c.Name) {
			continue
		}
		k := config.Lookup(at.Part.scope(), c.Name)
		if c.IsSensitive || c.Value == nil || k != nil && k.Sensitive() {
			secrets = append(secrets, c.Name)
			r.secrets[Place{at.Part, at.Name, c.Name}] = true
			continue
		}
		if settings == nil {
			settings = map[string]string{}
		}
		settings[c.Name] = *c.Value
	}
	if len(secrets) > 0 {
		slices.Sort(secrets)
		reason := fmt.Sprintf("%s does not reveal %s", at.Resource(), words.Enumerate(secrets))
		missing := Missing{Kind: Secret, Part: at.Part, What: "secret settings", Reason: reason}
		if at.Part == Topics {
			missing.Topic = at.Name
		}
		r.Missing = append(r.Missing, missing)
	}
	return settings
}

func (r *reader) readSettings(ctx context.Context) error {
	return r.describe(ctx, Settings, []string{""}, func(_ string, described []request.Config, err error) error {
		r.Settings = r.own(Place{Part: Settings}, described)
		return err
	})
}

func (r *reader) readGroups(ctx context.Context) error {
	names, err := r.listGroups(ctx)
	// A user without permissions on the cluster may still have them on the wanted groups.
	if err != nil && !(request.IsDenial(err) && len(r.groups) > 0) {
		return err
	}
	r.hidesGroups = err != nil
	for _, g := range r.groups {
		names[g.Name] = true
	}
	return r.describe(ctx, Groups, slices.Sorted(maps.Keys(names)), func(name string, described []request.Config, err error) error {
		at := Place{Part: Groups, Name: name}
		switch {
		case request.IsDenial(err):
			r.deny(at, "the settings of "+at.Resource(), "DescribeConfigs on "+at.Resource())
			return nil
		case errors.Is(err, kerr.InvalidRequest): // Kafka 3 does not know this type of resource.
			return kerr.UnsupportedVersion
		}
		if settings := r.own(at, described); settings != nil {
			r.Groups = append(r.Groups, Group{Name: name, Settings: settings})
		}
		return err
	})
}

// listGroups returns the groups that have settings. Apache Kafka lists them since 4.1.
func (r *reader) listGroups(ctx context.Context) (map[string]bool, error) {
	names := map[string]bool{}
	if !r.supports(kmsg.ListConfigResources, 1) {
		return names, nil
	}
	req := kmsg.NewPtrListConfigResourcesRequest()
	req.ResourceTypes = []int8{int8(kmsg.ConfigResourceTypeGroupConfig)}
	resp, err := ask(ctx, r.to(anyBroker), req, func(a *kmsg.ListConfigResourcesResponse) error { return request.Answer(a.ErrorCode, nil) })
	if err != nil {
		return names, err
	}
	for _, resource := range resp.ConfigResources {
		if resource.Type == req.ResourceTypes[0] {
			names[resource.Name] = true
		}
	}
	return names, nil
}
