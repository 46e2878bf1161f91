package configs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/auth/sasl"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// configChange is the parsed form of --add-config and --delete-config.
type configChange struct {
	add    []configValue
	delete []string
}

type configValue struct{ key, value string }

func (f *options) change(io tool.IO) (configChange, error) {
	var c configChange
	if f.addFile.Seen() {
		props, err := tool.LoadProperties(f.addFile.Value())
		if err != nil {
			return c, err
		}
		for key, value := range props {
			c.add = append(c.add, configValue{key, value})
		}
		slices.SortFunc(c.add, func(a, b configValue) int { return strings.Compare(a.key, b.key) })
	}
	if f.addConfig.Seen() {
		var err error
		if c.add, err = parseConfigList(f.addConfig.Value()); err != nil {
			return c, err
		}
		c.add = lastOfEach(io, c.add)
	}
	for _, list := range f.deleteConfig.Values() {
		for _, key := range strings.Split(list, ",") {
			key = strings.TrimSpace(key)
			if key != "" && !slices.Contains(c.delete, key) {
				c.delete = append(c.delete, key)
			}
		}
	}
	return c, f.checkPasswords(c.add)
}

// checkPasswords rejects SCRAM passwords with an unresolved ${...} placeholder. Other errors in a
// credential are reported later, when the request is built.
func (f *options) checkPasswords(values []configValue) error {
	for _, v := range values {
		u, err := parseScram("", scramMechanism(v.key), v.value)
		if err != nil || u.Mechanism == 0 || config.CheckScramPassword(nil, v.key, u.Password) == nil {
			continue
		}
		// Read --command-config only when necessary, because it may be a pipe, which can be read
		// only once.
		props, err := f.connection.Properties()
		if err != nil {
			return err
		}
		if err := config.CheckScramPassword(props, v.key, u.Password); err != nil {
			return err
		}
	}
	return nil
}

// lastOfEach keeps only the last value of a repeated key, as Kafka does.
func lastOfEach(io tool.IO, values []configValue) []configValue {
	var kept []configValue
	for _, v := range values {
		if at := slices.IndexFunc(kept, func(k configValue) bool { return k.key == v.key }); at >= 0 {
			fmt.Fprintf(io.Err, "WARN --add-config gives %s several times. Only the last one counts.\n", v.key)
			kept = slices.Delete(kept, at, at+1)
		}
		kept = append(kept, v)
	}
	return kept
}

// parseConfigList parses k=v,k=[v,v]. Commas inside brackets belong to the value, and a trailing
// comma is ignored.
func parseConfigList(text string) ([]configValue, error) {
	text = strings.TrimRight(text, ", ")
	var values []configValue
	depth, start := 0, 0
	for i := 0; i <= len(text); i++ {
		switch {
		case i < len(text) && text[i] == '[':
			depth++
			continue
		case i < len(text) && text[i] == ']':
			depth = max(depth-1, 0)
			continue
		case i < len(text) && (text[i] != ',' || depth > 0):
			continue
		}
		key, value, ok := strings.Cut(text[start:i], "=")
		key = strings.TrimSpace(key)
		if !ok || key == "" {
			//nolint:staticcheck // Kafka's words
			return nil, errors.New(
				`Invalid entity config: all configs to be added must be in the format "key=val" or  "key=[val1,val2]" to group values which contain commas.`)
		}
		value = strings.NewReplacer("[", "", "]", "").Replace(strings.TrimSpace(value))
		values = append(values, configValue{key, value})
		start = i + 1
	}
	return values, nil
}

func (c *configsClient) alter(ctx context.Context, entities []configEntity, change configChange) error {
	var err error
	if isQuotaKind(entities[0].kind) {
		err = c.alterQuotas(ctx, entities, change)
	} else {
		err = c.alterResource(ctx, entities[0], change)
	}
	if err != nil {
		return err
	}
	first := entities[0] // Kafka's message names only the first entity.
	if first.name == "" {
		fmt.Fprintf(c.io.Out, "Completed updating default config for %s in the cluster.\n", first.kind)
		return nil
	}
	fmt.Fprintf(c.io.Out, "Completed updating config for %s %s.\n", strings.TrimSuffix(first.kind, "s"), first.name)
	return nil
}

var resourceTypes = map[string]kmsg.ConfigResourceType{
	topicEntities: kmsg.ConfigResourceTypeTopic, brokerEntities: kmsg.ConfigResourceTypeBroker,
	loggerEntities: kmsg.ConfigResourceTypeBrokerLogger, metricEntities: kmsg.ConfigResourceTypeClientMetrics,
	groupEntities: kmsg.ConfigResourceTypeGroupConfig,
}

func (c *configsClient) alterResource(ctx context.Context, e configEntity, change configChange) error {
	var edits []request.ConfigEdit
	for _, add := range change.add {
		edits = append(edits, request.SetConfig(add.key, add.value))
	}
	for _, key := range change.delete {
		edits = append(edits, request.DeleteConfig(key))
	}
	answers, err := c.ask(ctx, request.NewAlterConfigs(resourceTypes[e.kind], request.ConfigEdits{e.name: edits}))
	if err != nil {
		return err
	}
	for _, resp := range answers {
		for _, r := range resp.(*kmsg.IncrementalAlterConfigsResponse).Resources {
			if err := tool.Answer(r.ErrorCode, r.ErrorMessage); err != nil {
				return err
			}
		}
	}
	return nil
}

var quotaTypes = map[string]string{userEntities: "user", clientEntities: "client-id", ipEntities: "ip"}

// alterQuotas changes the quotas of users, clients and addresses, and the SCRAM credentials of a
// user.
func (c *configsClient) alterQuotas(ctx context.Context, entities []configEntity, change configChange) error {
	var entry kadm.AlterClientQuotaEntry
	for _, e := range entities {
		component := kadm.ClientQuotaEntityComponent{Type: quotaTypes[e.kind]}
		if e.name != "" {
			component.Name = &e.name
		}
		entry.Entity = append(entry.Entity, component)
	}
	var upsert []kadm.UpsertSCRAM
	var remove []kadm.DeleteSCRAM
	user := ""
	if len(entities) == 1 && entities[0].kind == userEntities {
		user = entities[0].name
	}
	for _, add := range change.add {
		if mechanism := scramMechanism(add.key); mechanism != 0 {
			if user == "" {
				return fmt.Errorf("%s is a setting of one user: add --user", add.key)
			}
			u, err := parseScram(user, mechanism, add.value)
			if err != nil {
				return err
			}
			upsert = append(upsert, u)
			continue
		}
		value, err := strconv.ParseFloat(add.value, 64)
		if err != nil {
			//nolint:staticcheck // Kafka's words
			return fmt.Errorf("Cannot parse quota configuration value for %s: %s", add.key, add.value)
		}
		entry.Ops = append(entry.Ops, kadm.AlterClientQuotaOp{Key: add.key, Value: value})
	}
	for _, key := range change.delete {
		if mechanism := scramMechanism(key); mechanism != 0 {
			if user == "" {
				return fmt.Errorf("%s is a setting of one user: add --user", key)
			}
			remove = append(remove, kadm.DeleteSCRAM{User: user, Mechanism: mechanism})
			continue
		}
		entry.Ops = append(entry.Ops, kadm.AlterClientQuotaOp{Key: key, Remove: true})
	}
	if err := c.checkQuotas(ctx, entities, entry.Ops); err != nil {
		return err
	}
	if err := c.checkSeveralScram(ctx, remove, upsert); err != nil {
		return err
	}
	if len(entry.Ops) > 0 {
		results, err := c.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{entry})
		if err != nil {
			return unsupported(err, "quotas")
		}
		for _, r := range results {
			if r.Err != nil {
				return &tool.BrokerError{Code: r.Err, Message: &r.ErrMessage}
			}
		}
	}
	// A request may name a user only once, so each mechanism needs its own request. Send the
	// additions before the deletions, so that the user always has a credential.
	for _, u := range upsert {
		if err := c.alterScram(ctx, nil, []kadm.UpsertSCRAM{u}); err != nil {
			return err
		}
	}
	for _, d := range remove {
		if err := c.alterScram(ctx, []kadm.DeleteSCRAM{d}, nil); err != nil {
			return err
		}
	}
	return nil
}

func (c *configsClient) alterScram(ctx context.Context, remove []kadm.DeleteSCRAM, upsert []kadm.UpsertSCRAM) error {
	results, err := c.AlterUserSCRAMs(ctx, remove, upsert)
	if err != nil {
		return unsupported(err, "SCRAM credentials")
	}
	for _, r := range results {
		if r.Err != nil {
			return &tool.BrokerError{Code: r.Err, Message: &r.ErrMessage}
		}
	}
	return nil
}

// checkSeveralScram validates multiple credential changes in advance. They need separate requests,
// so a later failure would leave them partly applied.
func (c *configsClient) checkSeveralScram(ctx context.Context, remove []kadm.DeleteSCRAM, upsert []kadm.UpsertSCRAM) error {
	if len(remove)+len(upsert) < 2 {
		return nil
	}
	for _, u := range upsert {
		if u.Iterations < sasl.MinIterations || u.Iterations > sasl.MaxIterations {
			return fmt.Errorf("%s has %d iterations, but must have %d to %d",
				u.Mechanism, u.Iterations, sasl.MinIterations, sasl.MaxIterations)
		}
		if slices.Contains(remove, kadm.DeleteSCRAM{User: u.User, Mechanism: u.Mechanism}) {
			return fmt.Errorf("%s is in --add-config and in --delete-config; remove it from one", u.Mechanism)
		}
	}
	if len(remove) == 0 {
		return nil
	}
	user := remove[0].User
	described, err := c.DescribeUserSCRAMs(ctx, user)
	if err != nil {
		// The user's credentials cannot be listed, so skip the check that the ones to delete exist.
		// If the operator only lacks the Describe permission, the changes should go ahead. Any
		// other error will recur with the first change, so nothing is partly applied.
		return nil
	}
	for _, d := range remove {
		if !slices.ContainsFunc(described[user].CredInfos, func(i kadm.CredInfo) bool { return i.Mechanism == d.Mechanism }) {
			return fmt.Errorf("user %s has no credential of %s; nothing was changed", user, d.Mechanism)
		}
	}
	return nil
}

// checkQuotas refuses to remove a quota that is not there, as Kafka does: its name or its entity is
// probably misspelt.
func (c *configsClient) checkQuotas(ctx context.Context, entities []configEntity, ops []kadm.AlterClientQuotaOp) error {
	var removed []string
	for _, op := range ops {
		if op.Remove {
			removed = append(removed, op.Key)
		}
	}
	if len(removed) == 0 {
		return nil
	}
	quotas, err := c.quotas(ctx, entities)
	if err != nil {
		return err
	}
	for _, q := range quotas {
		for _, v := range q.Values {
			removed = slices.DeleteFunc(removed, func(key string) bool { return key == v.Key })
		}
	}
	if len(removed) > 0 {
		//nolint:staticcheck // Kafka's words
		return fmt.Errorf("Invalid config(s): %s. There is no such quota. --describe shows the quotas that exist.",
			strings.Join(removed, ","))
	}
	return nil
}

// unsupported replaces err with a clearer message if the broker is too old for a feature. The
// second argument names that feature.
func unsupported(err error, what string) error {
	if tool.TooOld(err) {
		return fmt.Errorf("this broker does not support %s", what)
	}
	return err
}

func scramMechanism(key string) kadm.ScramMechanism {
	switch key {
	case "SCRAM-SHA-256":
		return kadm.ScramSha256
	case "SCRAM-SHA-512":
		return kadm.ScramSha512
	}
	return 0
}

// parseScram parses iterations=8192,password=secret. Everything after "password=" is the password,
// commas included, except for a trailing ",iterations=N".
func parseScram(user string, mechanism kadm.ScramMechanism, text string) (kadm.UpsertSCRAM, error) {
	u := kadm.UpsertSCRAM{User: user, Mechanism: mechanism, Iterations: 4096}
	rest, iterations := strings.TrimSpace(text), "-1" // -1 selects the default count.
	const last = ",iterations="
	if after, first := strings.CutPrefix(rest, last[1:]); first {
		iterations, rest, _ = strings.Cut(after, ",")
	} else if at := strings.LastIndex(rest, last); at >= 0 {
		rest, iterations = rest[:at], rest[at+len(last):]
	}
	n, err := strconv.ParseInt(strings.TrimSpace(iterations), 10, 32)
	if err != nil {
		return u, fmt.Errorf("iterations is %q, but must be a number", tool.HideSecret(iterations))
	}
	if n != -1 {
		u.Iterations = int32(n)
	}
	var ok bool
	if u.Password, ok = strings.CutPrefix(strings.TrimSpace(rest), "password="); !ok || u.Password == "" {
		return u, errors.New("write a SCRAM credential as [iterations=8192,password=...]; iterations is optional")
	}
	return u, nil
}
