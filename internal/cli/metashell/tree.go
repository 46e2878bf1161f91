package metashell

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/base/buildinfo"
	"gregor/internal/base/javafloat"
	"gregor/internal/cli/tool"
	"gregor/internal/metadata"
)

// node is a file or a directory in the shell's tree. Directories compute their entries on demand,
// because an image may have a million partitions.
type node struct {
	text    string
	entries func() entries // nil for a file
}

type entries map[string]node

func (e entries) names() []string { return slices.Sorted(maps.Keys(e)) }

func (n node) isDirectory() bool { return n.entries != nil }

// children returns a directory's entries by name. A file has none.
func (n node) children() iter.Seq2[string, node] {
	return func(yield func(string, node) bool) {
		if !n.isDirectory() {
			return
		}
		all := n.entries()
		for _, name := range all.names() {
			if !yield(name, all[name]) {
				return
			}
		}
	}
}

func file(content any) node { return node{text: fmt.Sprint(content)} }

func directory(e entries) node { return node{entries: func() entries { return e }} }

// directoryOf returns a directory with one entry for each item.
func directoryOf[T any](items iter.Seq[T], entry func(T) (string, node)) node {
	return node{entries: func() entries {
		all := entries{}
		for item := range items {
			name, child := entry(item)
			all[name] = child
		}
		return all
	}}
}

func rootNode(s state) node {
	return directory(entries{
		"image": imageNode(s),
		"local": directory(entries{"version": file(tool.KafkaVersion), "commitId": file(buildinfo.Commit())}),
	})
}

func imageNode(s state) node {
	image := s.image
	return directory(entries{
		"acls":         directory(entries{"byId": directoryOf(image.ACLs(), aclEntry)}),
		"clientQuotas": directoryOf(image.Quotas(), quotaEntry),
		"cluster": directory(entries{
			"brokers":     directoryOf(image.Brokers(), s.brokerEntry),
			"controllers": directoryOf(image.Controllers(), controllerEntry),
		}),
		"configs":         configsNode(image),
		"delegationToken": directoryOf(image.DelegationTokens(), tokenEntry),
		"features":        featuresNode(image),
		"producerIds":     directory(entries{"nextProducerId": file(cmp.Or(image.NextProducerID(), -1))}),
		"provenance":      file(provenanceText(s)),
		"scram":           directory(entries{"SCRAM-SHA-256": scramNode(image, 1), "SCRAM-SHA-512": scramNode(image, 2)}),
		"topics": directory(entries{
			"byName": directoryOf(image.Topics(), func(t *metadata.Topic) (string, node) { return t.Name, topicNode(t) }),
			"byId":   directoryOf(image.Topics(), func(t *metadata.Topic) (string, node) { return t.ID.String(), topicNode(t) }),
		}),
	})
}

func topicNode(t *metadata.Topic) node {
	return node{entries: func() entries {
		all := entries{"name": file(t.Name), "id": file(t.ID)}
		for id, p := range t.Partitions {
			if p != nil {
				all[strconv.Itoa(id)] = file(partitionText(p))
			}
		}
		return all
	}}
}

func configsNode(image *metadata.Image) node {
	all := entries{}
	for resource, values := range image.Configs() {
		name := resource.Kind.String()
		if resource.Name != "" {
			name += ":" + resource.Name
		}
		all[name] = directoryOf(maps.Keys(values), func(key string) (string, node) { return key, file(values[key]) })
	}
	return directory(all)
}

func featuresNode(image *metadata.Image) node {
	all := entries{}
	for name, level := range image.Features() {
		if name != "metadata.version" {
			all["finalized_"+name] = file(level)
		}
	}
	release, ok := metadata.ReleaseName(image.MetadataVersion())
	if !ok {
		release = fmt.Sprint(image.MetadataVersion())
	}
	all["metadataVersion"] = file(optionalText(&release))
	return directory(all)
}

func scramNode(image *metadata.Image, mechanism int8) node {
	all := entries{}
	for c := range image.ScramCredentials() {
		if c.Mechanism == mechanism {
			all[c.Name] = file(scramText(c))
		}
	}
	return directory(all)
}

// quotaEntry returns the tree entry of a quota, with a name such as clientId(app)_user(alice). A
// default entity, which Kafka's tool cannot show, appears as user(<default>).
func quotaEntry(q *metadata.Quota) (string, node) {
	escape := strings.NewReplacer(`\`, `\\`, "(", `\(`, ")", `\)`)
	var parts []string
	for _, part := range q.Entity {
		name := "<default>"
		if part.EntityName != nil {
			name = escape.Replace(*part.EntityName)
		}
		parts = append(parts, strings.Replace(part.EntityType, "client-id", "clientId", 1)+"("+name+")")
	}
	values := directoryOf(maps.Keys(q.Values), func(key string) (string, node) { return key, file(javafloat.Format(q.Values[key], 64)) })
	return strings.Join(parts, "_"), values
}
