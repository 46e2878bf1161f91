package standalone

import (
	"cmp"
	"maps"
	"math"
	"net"
	"slices"
	"strings"

	"gregor/internal/config"
	"gregor/internal/config/jvm"
	"gregor/internal/metadata"
)

const (
	storePrefix  = "kafkastore."
	bootstrapKey = storePrefix + "bootstrap.servers"
	protocolKey  = storePrefix + "security.protocol"
	topicKey     = storePrefix + "topic"
)

var levels = []string{"NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE"}

// Settings are the checked settings of a registry.
type Settings struct {
	// Bootstrap has the addresses of brokers. If it is empty, the brokers are found in ZooKeeper.
	Bootstrap []string
	ZooKeeper string
	// Client has the properties of the Kafka client, with Java's options and security.protocol.
	Client map[string]string

	Topic             string
	ReplicationFactor int16
	Group             string
	UnrelatedGroups   []string
	Follower          bool // leader.eligibility=false

	level      string
	fixedModes bool
	listeners  []listener
	browsers   browsers
	login      *loginSettings // nil if requests need no login
}

// JavaOptions returns the options that Confluent's script would pass to Java. That script has the
// variables of Kafka's scripts under another prefix, such as SCHEMA_REGISTRY_OPTS.
func JavaOptions(getenv func(string) string) jvm.Options {
	rename := strings.NewReplacer("KAFKA_", "SCHEMA_REGISTRY_").Replace
	options := jvm.Read(jvm.Tool, func(name string) string { return getenv(rename(name)) })
	for i := range options {
		options[i].Source = rename(options[i].Source)
	}
	return options
}

// ReadSettings checks the properties of Confluent's registry. The warnings name the settings that
// have no effect. An error about one setting is a [*config.Error].
func ReadSettings(props map[string]string, options jvm.Options) (*Settings, []config.Warning, error) {
	props, err := config.ResolveClient(maps.Clone(props), options)
	if err != nil {
		return nil, nil, err
	}
	p := &reader{values: props, used: map[string]bool{}}
	java := p.java()
	config.AddJava(java, options)
	s := &Settings{
		ZooKeeper:         p.text(storePrefix + "connection.url"),
		Topic:             cmp.Or(p.text(topicKey), "_schemas"),
		ReplicationFactor: int16(p.number(topicKey+".replication.factor", 3, 1, math.MaxInt16)),
		Group:             cmp.Or(p.text("schema.registry.group.id"), "schema-registry"),
		UnrelatedGroups:   p.list("schema.registry.unrelated.groups"),
		Follower:          cmp.Or(p.isFalse("leader.eligibility"), p.isFalse("master.eligibility")),
		level:             cmp.Or(readLevel(p, "avro.compatibility.level"), readLevel(p, "schema.compatibility.level")),
		fixedModes:        p.isFalse("mode.mutability"),
		listeners:         readListeners(p, java),
		browsers:          readBrowsers(p),
		login:             readLogin(p, java),
	}
	if err := metadata.ValidateTopicName(s.Topic); err != nil {
		p.refuse(topicKey, err.Error())
	}
	s.readBrokers(p, java)
	checkUnused(p)
	s.refuseOpen(p)
	warnings, err := config.CheckJava(java, s.uses())
	return s, append(p.warnings, warnings...), cmp.Or(p.err, err)
}

func readLevel(p *reader, key string) string {
	if p.text(key) == "" {
		return ""
	}
	return p.choice(key, levels...)
}

func (s *Settings) uses() config.Uses {
	uses := config.UsesServer | config.ClientUses(s.Client)
	if slices.ContainsFunc(s.listeners, func(l listener) bool { return l.tls != nil }) {
		uses |= config.UsesTLS
	}
	if s.login != nil {
		uses |= config.UsesSASL
	}
	return uses
}

// readBrokers reads how the registry reaches its brokers. As in Confluent's registry, an address
// with another protocol in front is left out.
func (s *Settings) readBrokers(p *reader, java map[string]string) {
	s.Client = maps.Clone(java)
	s.Client["client.id"] = "schema-registry"
	for key := range p.values {
		name, ok := strings.CutPrefix(key, storePrefix)
		if ok && hasAnyPrefix(name, "ssl.", "sasl.", "security.", "client.id") {
			s.Client[name] = p.text(key)
		}
	}
	addresses := p.list(bootstrapKey)
	protocol := cmp.Or(p.choice(protocolKey, config.SecurityProtocols...), commonProtocol(addresses))
	s.Client["security.protocol"] = protocol
	for _, address := range addresses {
		named, rest, hasProtocol := strings.Cut(address, "://")
		if hasProtocol && !strings.EqualFold(named, protocol) {
			continue
		}
		address = cmp.Or(rest, named)
		if _, _, err := net.SplitHostPort(address); err != nil {
			p.refuse(bootstrapKey, "write each broker as HOST:PORT or PROTOCOL://HOST:PORT")
		}
		s.Bootstrap = append(s.Bootstrap, address)
	}
	switch {
	case len(addresses) == 0 && s.ZooKeeper == "":
		p.fail(&config.Error{Key: bootstrapKey, Reason: "name the brokers that keep the schemas, such as kafka:9092"})
	case len(addresses) > 0 && len(s.Bootstrap) == 0:
		p.refuse(bootstrapKey, "no address has the protocol "+protocol+"; correct the addresses or "+protocolKey)
	}
}

// commonProtocol returns the security protocol that all addresses name, or else PLAINTEXT.
func commonProtocol(addresses []string) string {
	for _, protocol := range config.SecurityProtocols {
		if !slices.ContainsFunc(addresses, func(a string) bool { return !strings.HasPrefix(strings.ToUpper(a), protocol+"://") }) {
			return protocol
		}
	}
	return "PLAINTEXT"
}

func hasAnyPrefix(text string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(text, prefix) })
}
