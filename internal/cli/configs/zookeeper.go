package configs

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/auth/sasl"
	"gregor/internal/base/javahash"
	"gregor/internal/cli/tool"
	"gregor/internal/cli/zkadmin"
	"gregor/internal/config"
	"gregor/internal/controller/journal/zk"
	"gregor/internal/controller/journal/zk/zkdata"
	"gregor/internal/node/controlplane"
)

// zooKeeperTimeout is the connection and session timeout, as in Kafka's tool.
const zooKeeperTimeout = 30 * time.Second

// runOnZooKeeper implements --zookeeper. As in Kafka 3.9 it supports only SCRAM credentials, and
// the settings of brokers that do not run.
func (f *options) runOnZooKeeper(ctx context.Context, io tool.IO, entities []configEntity) error {
	if err := f.checkForZooKeeper(entities); err != nil {
		return err
	}
	var change configChange
	var set map[string]string
	var err error
	if f.alter.Seen() {
		if change, err = f.change(io); err != nil {
			return err
		}
		if set, err = storedValues(entities[0], change); err != nil {
			return err
		}
	}
	fmt.Fprintln(io.Out, "Warning: --zookeeper is deprecated and will be removed in a future version of Kafka.")
	fmt.Fprintln(io.Out, "Use --bootstrap-server instead to specify a broker to connect to.")
	o, err := zkadmin.Options(f.zookeeper.Value(), f.zookeeperTLS, io)
	if err != nil {
		return err
	}
	o.SessionTimeout = zooKeeperTimeout
	t, err := zk.OpenTool(ctx, o)
	if err != nil {
		return err
	}
	defer t.Close()
	e := znodeEntity{kind: entities[0].kind, name: znodeName(entities[0])}
	if e.kind == brokerEntities {
		if err := checkNotRunning(ctx, t, e); err != nil {
			return err
		}
	}
	if f.describe.Seen() {
		return describeOnZooKeeper(ctx, t, e, io)
	}
	if err := t.AlterConfig(ctx, e.path(), set, change.delete, e.checkChange(change)); err != nil {
		return err
	}
	if o.Identified && t.CreatesOpenZnodes() && e.kind == userEntities && len(set) > 0 {
		fmt.Fprintln(io.Err,
			"WARN The znodes of this cluster are open, so every client of ZooKeeper can read the user's keys. Set zookeeper.set.acl=true on all brokers.")
	}
	fmt.Fprintf(io.Out, "Completed updating config for entity: %s.\n", e)
	return nil
}

// needsBrokers reports whether --zookeeper only finds the brokers for an entity. Kafka 2 changed
// such entities in ZooKeeper too, and old scripts still ask for that.
func needsBrokers(e configEntity) bool { return e.kind != userEntities && e.kind != brokerEntities }

func (f *options) checkForZooKeeper(entities []configEntity) error {
	switch {
	case f.connection.Bootstrap.Seen() || f.connection.Direct():
		//nolint:staticcheck // Kafka's words
		return errors.New("Only one of --bootstrap-server, --bootstrap-controller, and --zookeeper can be specified")
	case f.all.Seen():
		return errors.New("--bootstrap-server must be specified for --all")
	case f.JSON():
		return errors.New("--bootstrap-server must be specified for --output json")
	}
	return f.check(entities)
}

// znodeEntity identifies a user or a broker by its znode name. An empty name means all entities of
// the kind.
type znodeEntity struct{ kind, name string }

func znodeName(e configEntity) string {
	switch {
	case !e.hasName:
		return ""
	case e.name == "":
		return zkdata.DefaultEntity
	case e.kind == userEntities:
		return zkdata.EntityName(e.name)
	}
	id, _ := strconv.Atoi(e.name) // options.check has validated the number.
	return strconv.Itoa(id)
}

func (e znodeEntity) path() string { return e.kind + "/" + e.name }

func (e znodeEntity) String() string {
	kind, name := e.kind, e.name
	if kind == userEntities {
		kind = quotaTitles["user"]
		if plain, err := url.QueryUnescape(name); err == nil {
			name = plain
		}
	}
	if e.name == zkdata.DefaultEntity {
		return "default " + kind
	}
	return fmt.Sprintf("%s '%s'", kind, name)
}

// storedValues returns what --add-config writes into the znode of an entity.
func storedValues(e configEntity, change configChange) (map[string]string, error) {
	set := map[string]string{}
	for _, add := range change.add {
		set[add.key] = add.value
	}
	if e.kind == brokerEntities {
		return set, checkBrokerKeys(e, set)
	}
	for _, key := range slices.Concat(slices.Sorted(maps.Keys(set)), change.delete) {
		if scramMechanism(key) == 0 {
			//nolint:staticcheck // Kafka's words
			return nil, fmt.Errorf(
				"--bootstrap-server option must be specified to update users configs: %s. User configuration updates using ZooKeeper are only supported for SCRAM credential updates.",
				key)
		}
		if e.name == "" {
			return nil, fmt.Errorf("%s is a setting of one user: add --user", key)
		}
	}
	for key, text := range set {
		u, err := parseScram(e.name, scramMechanism(key), text)
		if err != nil {
			return nil, err
		}
		if u.Iterations < sasl.MinIterations {
			//nolint:staticcheck // Kafka's words
			return nil, fmt.Errorf("Iterations %d is less than the minimum %d required for %s",
				u.Iterations, sasl.MinIterations, strings.ReplaceAll(key, "-", "_"))
		}
		c, err := sasl.NewScramCredential(key, u.Password, []byte(rand.Text()), u.Iterations)
		if err != nil {
			return nil, err
		}
		set[key] = zkdata.ScramText(c.Salt, c.StoredKey, c.ServerKey, c.Iterations)
	}
	return set, nil
}

// checkBrokerKeys rejects password settings. Kafka's tool would store them encrypted, and gregor's
// brokers cannot decrypt them.
func checkBrokerKeys(e configEntity, set map[string]string) error {
	if strings.HasPrefix(e.name, "-") {
		return fmt.Errorf("%s is no broker id", e.name)
	}
	for _, key := range slices.Sorted(maps.Keys(set)) {
		if strings.HasPrefix(key, "password.encoder.") || isPassword(key) {
			return fmt.Errorf(
				"%s: passwords in ZooKeeper cannot be encrypted; put them into the broker's properties file, or use config.providers there",
				key)
		}
	}
	return nil
}

// isPassword reports whether a broker setting is a password. The key may have the prefix of a
// listener or of a SASL mechanism.
func isPassword(key string) bool {
	for more := true; more; _, key, more = strings.Cut(key, ".") {
		if k := config.Lookup(config.ScopeBroker, key); k != nil {
			return k.Sensitive()
		}
	}
	return false
}

func (e znodeEntity) checkChange(change configChange) func(before, after map[string]string) error {
	return func(before, after map[string]string) error {
		missing := slices.DeleteFunc(slices.Clone(change.delete), func(key string) bool {
			_, there := before[key]
			return there
		})
		if len(missing) > 0 {
			return fmt.Errorf("Invalid config(s): %s", strings.Join(missing, ",")) //nolint:staticcheck // Kafka's words
		}
		if e.kind == brokerEntities {
			return controlplane.CheckBrokerConfig(after, e.name != zkdata.DefaultEntity)
		}
		return nil
	}
}

func checkNotRunning(ctx context.Context, t *zk.Tool, e znodeEntity) error {
	running, err := t.Brokers(ctx)
	who := ""
	switch {
	case err != nil:
		return err
	case slices.Contains(running, e.name):
		who = "broker " + e.name + " is"
	case len(running) > 0 && (e.name == "" || e.name == zkdata.DefaultEntity):
		who = fmt.Sprint(len(running), " brokers are")
	default:
		return nil
	}
	//nolint:staticcheck // Kafka's words
	return fmt.Errorf(
		"--bootstrap-server option must be specified for brokers configs - %s running. Broker configuration operations using ZooKeeper are only supported if the affected broker(s) are not running.",
		who)
}

func describeOnZooKeeper(ctx context.Context, t *zk.Tool, asked znodeEntity, io tool.IO) (err error) {
	names := []string{asked.name}
	if asked.name == "" {
		if names, err = t.Entities(ctx, asked.kind); err != nil {
			return err
		}
	}
	var distrusted []error
	for _, name := range names {
		e := znodeEntity{asked.kind, name}
		values, err := t.Config(ctx, e.path())
		if errors.Is(err, zk.ErrDistrusted) {
			distrusted = append(distrusted, err)
			continue
		}
		if err != nil {
			return err
		}
		if len(values) == 0 && asked.name == "" && e.kind == userEntities {
			continue // This user's znode is only the parent of per-client quotas.
		}
		keys := slices.Sorted(maps.Keys(values))
		javahash.Sort(keys, func(key string) string { return key })
		var pairs []string
		for _, key := range keys {
			if e.kind == brokerEntities && isPassword(key) {
				values[key] = "null"
			}
			pairs = append(pairs, key+"="+values[key])
		}
		fmt.Fprintf(io.Out, "Configs for %s are %s\n", e, strings.Join(pairs, ","))
	}
	return errors.Join(distrusted...)
}
