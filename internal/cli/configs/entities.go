package configs

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// configEntity selects the owner of settings. An empty name means the default entity if hasName is
// set, and otherwise all entities of the kind.
type configEntity struct {
	kind    string
	name    string
	hasName bool
}

// The kinds of entities, as --entity-type names them.
const (
	topicEntities  = "topics"
	clientEntities = "clients"
	userEntities   = "users"
	brokerEntities = "brokers"
	ipEntities     = "ips"
	metricEntities = "client-metrics"
	groupEntities  = "groups"
	loggerEntities = "broker-loggers"
)

var entityKinds = []string{
	topicEntities, clientEntities, userEntities, brokerEntities, ipEntities, metricEntities, groupEntities, loggerEntities,
}

// entities returns the entities on the command line. As in Kafka, the n-th type is paired with the
// n-th name.
func (f *options) entities() ([]configEntity, error) {
	var found []configEntity
	for _, s := range f.short {
		if !s.Seen() {
			continue
		}
		if f.entityType.Seen() || f.entityName.Seen() || f.entityDefault.Seen() {
			return nil, errors.New("--entity-{type,name,default} should not be used in conjunction with specific entity flags")
		}
		e := configEntity{kind: s.kind, hasName: true}
		if s.named {
			e.name = s.Value()
		}
		found = append(found, e)
	}
	names := f.names()
	if types := len(f.entityType.Values()); len(names) > types && types > 0 {
		return nil, fmt.Errorf(
			"%d --entity-type and %d names (%q): a command works on one entity, or on a user and a client. Give each --entity-type its --entity-name or --entity-default",
			types, len(names), names)
	}
	for i, kind := range f.entityType.Values() {
		if !slices.Contains(entityKinds, kind) {
			//nolint:staticcheck // Kafka's words
			return nil, fmt.Errorf(
				"Invalid entity type %s, the entity type must be one of %s with a --bootstrap-server or --bootstrap-controller argument",
				kind, strings.Join(entityKinds, ", "))
		}
		e := configEntity{kind: kind}
		if i < len(names) {
			e.name, e.hasName = names[i], true
		}
		found = append(found, e)
	}
	return found, nil
}

func isQuotaKind(kind string) bool {
	return kind == userEntities || kind == clientEntities || kind == ipEntities
}

func isUserAndClient(entities []configEntity) bool {
	a, b := entities[0].kind, entities[1].kind
	return a == userEntities && b == clientEntities || a == clientEntities && b == userEntities
}
