package config

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// A leftover is a line, or a part of one, with which Apache Kafka 3.9 or 4 starts although the line
// is invalid or contradicts another one. Leftovers are taken out of the static properties before
// those are parsed, so that no other code can act on them.
//
// A rule belongs here only if the node is then no more open than Kafka, and stays so after every
// change at run time. A setting that a new listener could bring into force must remain in the
// properties; see [Values.whyDormant].

// leftovers takes the leftovers out of props, and collects a warning for each.
type leftovers struct {
	props    map[string]string
	warnings []Warning
}

// removeLeftovers changes props to what Apache Kafka makes of them. The warnings quote no text from
// a value, because a config provider may have filled it in.
func removeLeftovers(props map[string]string) []Warning {
	l := leftovers{props: props}
	l.emptyEntries()
	l.repeatedProtocols()
	l.otherMetadataStore()
	l.hiddenValues()
	l.valuesOfKafka3()
	for _, name := range sortedKeys(props) {
		l.unknownMechanisms(name)
		l.unreadValue(name)
	}
	return l.warnings
}

func (l *leftovers) has(name string) bool { return trim(l.props[name]) != "" }

func (l *leftovers) number(name string) (n int64, ok bool) {
	n, err := strconv.ParseInt(trim(l.props[name]), 10, 64)
	return n, err == nil
}

func (l *leftovers) drop(name, why string) {
	if _, set := l.props[name]; set {
		delete(l.props, name)
		l.warnings = append(l.warnings, ignoredBecause(name, why))
	}
}

func (l *leftovers) replace(name, text, message string) {
	l.props[name] = text
	l.warnings = append(l.warnings, Warning{name, message})
}

// dropEntries removes entries from a list, unless none would be left.
func (l *leftovers) dropEntries(name, message string, isLeftover func(entry string) bool) {
	all := splitList(l.props[name])
	kept := slices.DeleteFunc(slices.Clone(all), isLeftover)
	if len(kept) > 0 && len(kept) < len(all) {
		l.replace(name, strings.Join(kept, ","), message)
	}
}

func ignoredBecause(name, why string) Warning {
	return Warning{name, "this setting is ignored, because " + why + "; remove it"}
}

// emptyEntries removes surplus commas from the lists in which Kafka 3 allows them.
func (l *leftovers) emptyEntries() {
	for _, name := range []string{
		"listeners", "advertised.listeners", "listener.security.protocol.map", "controller.listener.names",
		"log.dirs", "log.dir", "max.connections.per.ip.overrides", "zookeeper.connect",
	} {
		l.dropEntries(name, "an empty entry of the list is ignored; remove its comma", func(entry string) bool { return entry == "" })
	}
}

// repeatedProtocols keeps the last protocol of a listener that is mapped twice, as Kafka does. If
// the names differ in case, Kafka's choice depends on their hashes, so both entries stay and the
// map is refused.
func (l *leftovers) repeatedProtocols() {
	const key = "listener.security.protocol.map"
	all := splitList(l.props[key])
	var kept []string
	for i, entry := range all {
		name, _, _ := strings.Cut(entry, ":")
		if !slices.ContainsFunc(all[i+1:], func(later string) bool { return strings.HasPrefix(later, name+":") }) {
			kept = append(kept, entry)
		}
	}
	if len(kept) < len(all) {
		l.replace(key, strings.Join(kept, ","), "a listener is mapped twice, and only its last protocol counts; remove the other entry")
	}
}

// otherMetadataStore handles properties that name both ZooKeeper and controllers. As in Kafka,
// process.roles decides. A wrong decision cannot harm existing data, because a node refuses the
// directories of the other kind of cluster.
func (l *leftovers) otherMetadataStore() {
	if !l.has("zookeeper.connect") {
		return
	}
	if l.has("process.roles") {
		// Kafka 3 still uses ZooKeeper during a migration, and for the ACLs of the old authorizers.
		// Without ZooKeeper this node would lack that metadata, including the ACLs that deny.
		needsZooKeeper := IsTrue(l.props["zookeeper.metadata.migration.enable"]) || isZooKeeperAuthorizer(trim(l.props[authorizerKey]))
		hasQuorum := l.has("controller.quorum.voters") || l.has("controller.quorum.bootstrap.servers")
		if hasQuorum && !needsZooKeeper {
			l.drop("zookeeper.connect", "with process.roles the metadata is on controllers, not in ZooKeeper")
		}
		return
	}
	const why = "with zookeeper.connect and without process.roles the metadata is in ZooKeeper, not on controllers"
	delete(l.props, "process.roles") // The empty list is the default of Kafka 3.
	for _, name := range []string{"controller.quorum.voters", "controller.quorum.bootstrap.servers"} {
		if l.has(name) {
			l.drop(name, why)
		}
	}
	// A listener that was meant for controllers must not be opened to clients.
	isOpened := func(name string) bool {
		return strings.Contains(strings.ToUpper(l.props["listeners"]), strings.ToUpper(name)+"://")
	}
	if names := splitList(l.props["controller.listener.names"]); len(names) > 0 && !slices.ContainsFunc(names, isOpened) {
		l.drop("controller.listener.names", why)
	}
	if id, _ := l.number("node.id"); id == -1 {
		delete(l.props, "node.id") // This is the default of Kafka 3.
	}
}

// hiddenValues removes invalid values that Kafka does not look at, because another name of the same
// setting takes precedence.
func (l *leftovers) hiddenValues() {
	if l.has("log.dirs") && !l.has("log.dir") {
		l.drop("log.dir", "log.dirs is set")
	}
	if l.has("delegation.token.secret.key") {
		l.drop("delegation.token.master.key", "delegation.token.secret.key is set")
	}
	for i, name := range retentionKeys {
		if n, ok := l.number(name); ok && n == 0 && slices.ContainsFunc(retentionKeys[:i], l.has) {
			l.drop(name, "the retention is also set in a smaller unit")
		} else if ok && n < -1 {
			l.replace(name, "-1", "a negative time counts as -1, which means no limit; write -1")
		}
	}
}

// valuesOfKafka3 replaces values that only Kafka 3 accepts. Larger segments remove no record
// sooner.
func (l *leftovers) valuesOfKafka3() {
	for _, size := range []struct {
		name           string
		oldMin, newMin int64
	}{{"log.segment.bytes", 14, 1 << 20}, {"metadata.log.segment.bytes", 12, 8 << 20}} {
		if n, _ := l.number(size.name); n >= size.oldMin && n < size.newMin {
			l.replace(size.name, fmt.Sprint(size.newMin),
				fmt.Sprintf("segments have at least %d bytes since Kafka 4, so that size applies; raise the value", size.newMin))
		}
	}
	for _, name := range []string{"remote.log.manager.copier.thread.pool.size", "remote.log.manager.expiration.thread.pool.size"} {
		if n, _ := l.number(name); n == -1 {
			l.drop(name, "-1 stands for the default")
		}
	}
}

// unknownMechanisms removes the SASL mechanisms with which nobody can log in to Kafka either.
func (l *leftovers) unknownMechanisms(name string) {
	if k := keyOf(name); k == nil || k.Name != "sasl.enabled.mechanisms" || CheckPlaceholder(l.props, name) != nil {
		return
	}
	l.dropEntries(name, "an unknown mechanism is ignored; the mechanisms are "+strings.Join(mechanisms, ", "),
		func(entry string) bool { return !slices.Contains(mechanisms, entry) })
}

// unreadValue removes an invalid or empty value that Kafka does not validate.
func (l *leftovers) unreadValue(name string) {
	k := Lookup(ScopeBroker, name)
	if k == nil {
		return
	}
	if _, err := k.Parse(l.props[name]); err == nil {
		return
	}
	isOfPlugin := strings.HasPrefix(name, storagePrefix) || strings.HasPrefix(name, metadataPrefix)
	switch {
	case name == allowEveryoneKey:
		l.drop(name, "every value except true means false")
	case k.hasLostEffect(l.has("zookeeper.connect")):
		l.drop(name, "only Apache Kafka 3.x and older read it")
	case isOfPlugin && !IsTrue(l.props[TieringKey]) && !l.has(BackupURLKey):
		l.drop(name, "tiered storage is off")
	}
}
