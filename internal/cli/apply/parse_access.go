package apply

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"gregor/internal/admin/spec"
	"gregor/internal/auth/acl"
	"gregor/internal/auth/sasl"
	"gregor/internal/base/lists"
	"gregor/internal/base/userfile"
	"gregor/internal/cli/input"
	"gregor/internal/cli/tool"

	"go.yaml.in/yaml/v3"
)

const maxPasswordBytes = 64 << 10

// resources are the keys that name the resource of an ACL.
var resources = []string{"topic", "group", "transactional-id", "cluster", "delegation-token", "user"}

// operations are spelled as for kafka-acls.sh.
var operations = []string{
	"All", "Read", "Write", "Create", "Delete", "Alter", "Describe", "ClusterAction", "DescribeConfigs", "AlterConfigs",
	"IdempotentWrite", "CreateTokens", "DescribeTokens", "TwoPhaseCommit",
}

var wordStart = regexp.MustCompile(`([a-z])-?([A-Z])|-`)

// protocolWord turns DescribeConfigs into DESCRIBE_CONFIGS, and transactional-id into
// TRANSACTIONAL_ID.
func protocolWord(word string) string {
	return strings.ToUpper(wordStart.ReplaceAllString(word, "${1}_${2}"))
}

// acls reads an entry, which has one binding for each of its operations.
func (p *parser) acls(n *yaml.Node) {
	before := len(p.mistakes)
	values := p.entry(n, "an ACL", slices.Concat([]string{"principal", "allow", "deny", "pattern", "host"}, resources)...)
	if values == nil || len(p.mistakes) > before {
		return
	}
	named := lists.Filter(resources, func(key string) bool { return values[key] != nil })
	if len(named) != 1 {
		p.fail(n, "an ACL needs exactly one of %s", strings.Join(resources, ", "))
		return
	}
	a := spec.ACL{Resource: protocolWord(named[0]), Name: acl.ClusterName, Pattern: "LITERAL", Host: "*"}
	a.Principal = p.checked(values["principal"], "principal", checkPrincipal)
	if named[0] == "cluster" {
		p.choice(values["cluster"], "cluster", "true", acl.ClusterName)
	} else {
		a.Name = p.name(values[named[0]], named[0])
	}
	if values["pattern"] != nil {
		a.Pattern = protocolWord(p.choice(values["pattern"], "pattern", "literal", "prefixed"))
	}
	if values["host"] != nil {
		a.Host = p.checked(values["host"], "host", checkHost)
	}
	count := 0
	for _, permission := range []string{"deny", "allow"} {
		if values[permission] == nil {
			continue
		}
		for _, item := range p.items(values[permission]) {
			count++
			a.Permission, a.Operation = protocolWord(permission), protocolWord(p.choice(item, permission, operations...))
			// Entries may overlap.
			if at := (spec.Place{Part: spec.ACLs, Name: a.String()}); p.lines[at] == 0 {
				p.lines[at] = item.Line
				p.cluster.ACLs = append(p.cluster.ACLs, a)
			}
		}
	}
	if count == 0 {
		p.fail(n, "an ACL needs allow or deny, with at least one operation")
	}
}

func checkPrincipal(principal string) error {
	if !strings.Contains(principal, ":") {
		return fmt.Errorf("%q has no type; write User:%s", principal, principal)
	}
	return nil
}

func checkHost(host string) (err error) {
	if host == "" {
		return errors.New("it must not be empty")
	}
	if strings.Contains(host, "/") {
		_, err = acl.ParseRange(host)
	}
	return err
}

func (p *parser) user(n *yaml.Node) {
	values := p.entry(n, "a user", "name", "mechanisms", "password")
	if values == nil {
		return
	}
	u := spec.User{Name: p.name(values["name"], "name"), Iterations: map[string]int32{}}
	if u.Name == "" {
		return
	}
	p.define(spec.Place{Part: spec.Users, Name: u.Name}, values["name"])
	switch mechanisms := values["mechanisms"]; {
	case mechanisms == nil:
	case p.resolve(mechanisms).Kind == yaml.MappingNode:
		for _, f := range p.fields(mechanisms, "mechanisms", 0) {
			iterations := p.number(f.value, "iterations", sasl.MinIterations, sasl.MaxIterations)
			u.Iterations[p.choice(f.key, "mechanisms", spec.Mechanisms[1:]...)] = int32(iterations)
		}
	default:
		for _, item := range p.items(mechanisms) {
			u.Iterations[p.choice(item, "mechanisms", spec.Mechanisms[1:]...)] = 0
		}
	}
	if values["password"] != nil {
		u.Password = p.password(values["password"])
	}
	p.cluster.Users = append(p.cluster.Users, u)
}

var variableName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)

// password returns the password that n points to. No message may repeat a part of n that could be
// the password itself.
func (p *parser) password(n *yaml.Node) string {
	var source field
	if p.resolve(n).Kind == yaml.MappingNode {
		if all := p.fields(n, "password", 0); len(all) == 1 {
			source = all[0]
		}
	}
	var password, where string
	var err error
	switch source.name {
	case "env":
		name := p.checked(source.value, "env", func(name string) error {
			if !variableName.MatchString(name) {
				return errors.New("write only the name of the variable, without $")
			}
			return nil
		})
		password, where = p.getenv(name), "the variable "+name
	case "file":
		path := p.name(source.value, "file")
		if !filepath.IsAbs(path) {
			path = filepath.Join(p.dir, path)
		}
		password, err = readPassword(path)
		where = "the file " + path
	default:
		p.fail(n, "a password does not belong into this file; write password: {env: NAME} or password: {file: PATH}")
		return ""
	}
	switch {
	case err != nil:
	case password == "" && source.name == "env":
		err = errors.New("is empty or not set")
	case password == "":
		err = errors.New("is empty")
	case strings.ContainsAny(password, "\r\n"):
		err = errors.New("has a line break in the password")
	default:
		return password
	}
	p.unreadable = append(p.unreadable, mistake{source.key.Line, fmt.Sprintf("password: %s %v", where, err)})
	return ""
}

func readPassword(path string) (string, error) {
	data, err := userfile.Read(path, maxPasswordBytes)
	if err != nil {
		return "", fmt.Errorf("cannot be read: %v", tool.Cause(err))
	}
	text, err := input.DecodeText(data)
	return strings.TrimRight(text, "\n"), err
}
