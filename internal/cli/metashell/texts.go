package metashell

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"gregor/internal/cli/tool"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The functions in this file reproduce the toString output of Kafka's Java objects. An image does
// not store the two flags of Kafka 3's ZooKeeper migration, so they are always printed as false.

func (s state) brokerEntry(b *metadata.Broker) (string, node) {
	cordoned := "null"
	if s.cordonsKnown[b.ID] {
		cordoned = listText(b.CordonedDirs)
	}
	return fmt.Sprint(b.ID), file(fmt.Sprintf("BrokerRegistration(id=%d, epoch=%d, incarnationId=%s, listeners=%s, supportedFeatures=%s, "+
		"rack=%s, fenced=%t, inControlledShutdown=%t, isMigratingZkBroker=false, directories=%s, cordonedDirectories=%s)",
		b.ID, b.Epoch, b.Incarnation, listenersText(b.Endpoints), featuresText(b.Features),
		optionalText(b.Rack), b.Fenced, b.ShuttingDown, listText(b.Dirs), cordoned))
}

func controllerEntry(c *metadata.Controller) (string, node) {
	return fmt.Sprint(c.ID),
		file(fmt.Sprintf("ControllerRegistration(id=%d, incarnationId=%s, zkMigrationReady=false, listeners=%s, supportedFeatures=%s)",
			c.ID, c.Incarnation, listenersText(c.Endpoints), featuresText(c.Features)))
}

func aclEntry(a *metadata.AccessControlEntryRecord) (string, node) {
	return a.ID.String(), file(
		fmt.Sprintf("StandardAcl[resourceType=%s, resourceName=%s, patternType=%s, principal=%s, host=%s, operation=%s, permissionType=%s]",
			kmsg.ACLResourceType(a.ResourceType), a.ResourceName, kmsg.ACLResourcePatternType(a.PatternType), a.Principal, a.Host,
			kmsg.ACLOperation(a.Operation), kmsg.ACLPermissionType(a.PermissionType)))
}

// tokenEntry formats a delegation token. The unbalanced parentheses match Kafka's output.
func tokenEntry(t *metadata.DelegationTokenRecord) (string, node) {
	return t.TokenID, file(fmt.Sprintf(
		"DelegationTokenDatatokenId=%s(owner=%s(tokenRequester=%s(renewers=%s, issueTimestamp=%d, maxTimestamp=%d), expiryTimestamp=%d",
		t.TokenID, t.Owner, t.Requester, strings.Join(t.Renewers, " "), t.IssueTimestamp, t.MaxTimestamp, t.ExpirationTimestamp))
}

func scramText(c *metadata.UserScramCredentialRecord) string {
	return fmt.Sprintf("ScramCredentialData(salt=%x, storedKey=%x, serverKey=%x, iterations=%d)",
		c.Salt, c.StoredKey, c.ServerKey, c.Iterations)
}

func partitionText(p *metadata.Partition) string {
	dirs := p.Dirs
	if len(dirs) == 0 {
		dirs = make([]metadata.UUID, len(p.Replicas))
	}
	recovery := "RECOVERED"
	if p.RecoveryState == metadata.LeaderRecovering {
		recovery = "RECOVERING"
	}
	return fmt.Sprintf("PartitionRegistration(replicas=%s, directories=%s, isr=%s, removingReplicas=%s, addingReplicas=%s, "+
		"elr=%s, lastKnownElr=%s, leader=%d, leaderRecoveryState=%s, leaderEpoch=%d, partitionEpoch=%d)",
		listText(p.Replicas), listText(dirs), listText(p.ISR), listText(p.Removing), listText(p.Adding),
		listText(p.ELR), listText(p.LastKnownELR), p.Leader, recovery, p.LeaderEpoch, p.PartitionEpoch)
}

func provenanceText(s state) string {
	at := time.UnixMilli(s.timestampMs).UTC().Format(time.RFC3339Nano)
	return fmt.Sprintf("offset %d, epoch %d, time %s[UTC]", s.image.Offset(), s.image.Epoch(), at)
}

func listenersText(endpoints []metadata.Endpoint) string {
	var texts []string
	for _, e := range endpoints {
		texts = append(texts, fmt.Sprintf("Endpoint(listenerName='%s', securityProtocol=%s, host='%s', port=%d)",
			e.Name, e.SecurityProtocol.Name(), e.Host, e.Port))
	}
	slices.Sort(texts)
	return listText(texts)
}

func featuresText(features map[string]metadata.VersionRange) string {
	var texts []string
	for _, name := range slices.Sorted(maps.Keys(features)) {
		levels := features[name]
		text := fmt.Sprintf("%s: %d", name, levels.Min)
		if levels.Max != levels.Min {
			text += fmt.Sprintf("-%d", levels.Max)
		}
		texts = append(texts, text)
	}
	return "{" + strings.Join(texts, ", ") + "}"
}

func listText[T any](items []T) string { return "[" + tool.Join(items, ", ") + "]" }

func optionalText(text *string) string {
	if text == nil {
		return "Optional.empty"
	}
	return "Optional[" + *text + "]"
}
