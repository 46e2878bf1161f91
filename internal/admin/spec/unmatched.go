package spec

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"unicode"

	"gregor/internal/auth/acl"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Clusters accept ACLs and quotas that no request will ever match. Such a denial or limit looks
// like a protection, and is none. So what a user has typed is checked before it is created. What a
// cluster or a backup has already is never checked, so it can be exported, restored and removed.

// CheckACL returns an error if no request will match a new ACL as its author has meant it.
func CheckACL(c kmsg.CreateACLsRequestCreation) error {
	why := cmp.Or(principalMistake(c.Principal), hostMistake(c.Host), resourceMistake(c), operationMistake(c))
	if why == "" {
		return nil
	}
	return fmt.Errorf("it would %s nothing: %s", strings.ToLower(c.PermissionType.String()), why)
}

// CheckQuota returns an error if no client will match the entity of a new quota, which has the form
// of [Quota.Entity]. The cluster checks an address itself.
func CheckQuota(entity map[string]*string) error {
	for _, kind := range slices.Sorted(maps.Keys(entity)) {
		if kind == "ip" || entity[kind] == nil {
			continue
		}
		if why := entityMistake(kind, *entity[kind]); why != "" {
			return errors.New("it would limit nobody: " + why)
		}
	}
	return nil
}

func entityMistake(kind, name string) string {
	prefix, rest, hasPrefix := strings.Cut(name, ":")
	switch {
	case kind == "user" && hasPrefix && isUserType(prefix):
		return "a quota names a user without a type; write " + strings.TrimSpace(rest)
	case strings.HasSuffix(name, "*") || name == "<default>":
		return fmt.Sprintf("%s would be one %s of that name; for each %s without a quota of its own, set the default", name, kind, kind)
	}
	return nameMistake(kind, name)
}

func isUserType(text string) bool { return strings.EqualFold(strings.TrimSpace(text), "User") }

// principalMistake accepts other types than User, which plug-ins of Apache Kafka can give.
func principalMistake(principal string) string {
	kind, name, hasType := strings.Cut(principal, ":")
	switch {
	case !hasType:
		return "a principal needs a type; write User:" + principal
	case isUserType(kind) && (kind != "User" || name != strings.TrimSpace(name)):
		return "a principal is compared exactly, with its case and spaces; write User:" + strings.TrimSpace(name)
	case name == "":
		return "the principal has no name; for everybody, write User:*"
	case strings.Contains(name, "User:"):
		return "the principal has User: twice; name one principal in each ACL"
	case strings.HasSuffix(name, "*") && name != "*":
		return "* is a wildcard for principals only as User:*"
	}
	return nameMistake("principal", principal)
}

func hostMistake(host string) string {
	_, notAddress := netip.ParseAddr(host)
	_, notRange := acl.ParseRange(host)
	if host != "*" && notAddress != nil && notRange != nil {
		return "a host must be an IP address, a range such as 10.0.0.0/24, or *"
	}
	return ""
}

func resourceMistake(c kmsg.CreateACLsRequestCreation) string {
	name, isPrefix := c.ResourceName, c.ResourcePatternType == kmsg.ACLResourcePatternTypePrefixed
	if name == "*" && !isPrefix {
		return ""
	}
	if strings.HasSuffix(name, "*") {
		return "* is a wildcard only as a whole literal name; for a prefix, leave it out and make the pattern prefixed"
	}
	if why := nameMistake("resource", name); why != "" || c.ResourceType != kmsg.ACLResourceTypeTopic {
		return why
	}
	isOfSubjects := strings.HasPrefix(name, acl.SubjectPrefix) || isPrefix && strings.HasPrefix(acl.SubjectPrefix, name)
	beginsWithDots := isPrefix && (name == "." || name == "..") // Only as a whole name are these invalid.
	if isOfSubjects || beginsWithDots || metadata.ValidateTopicName(name) == nil {
		return ""
	}
	return fmt.Sprintf("no topic can have the name %q; name one topic in each ACL, with letters, digits, '.', '_' and '-'", name)
}

func operationMistake(c kmsg.CreateACLsRequestCreation) string {
	valid := acl.Operations[c.ResourceType]
	if c.Operation == kmsg.ACLOperationAll || slices.Contains(valid, c.Operation) {
		return ""
	}
	var names []string
	for _, op := range valid {
		names = append(names, acl.OperationName(op))
	}
	return fmt.Sprintf("the resource type %s has only the operations %s and ALL", c.ResourceType, strings.Join(names, ", "))
}

// nameMistake finds the traces of a list, or of a copy from another text, in a name that clients
// choose. The name of a certificate has no space after a comma, unless the comma is escaped.
func nameMistake(what, name string) string {
	switch {
	case strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsPrint(r) }):
		return fmt.Sprintf("the %s %q has a line break or an invisible character; remove it", what, name)
	case name != strings.TrimSpace(name):
		return fmt.Sprintf("the %s %q begins or ends with a space; remove it", what, name)
	case strings.Count(name, ", ") > strings.Count(name, `\, `):
		return fmt.Sprintf("the %s %q would be one name, with its comma and space; write an entry for each name", what, name)
	}
	return ""
}
