package standalone

import (
	"maps"
	"slices"
	"strings"

	"gregor/internal/base/properties"
	"gregor/internal/config"
)

// needless lists the prefixes of settings for mechanisms that this registry does not need: its
// instances elect no leader, never call each other, write no znodes and have no stack traces.
var needless = []string{
	"host.name", "host.port", "inter.instance.", "schema.registry.inter.instance.", "kafkagroup.", "kafkastore.group.id",
	"schema.registry.zk.namespace", "zookeeper.set.acl", "debug", "config.providers", "nosniff.prevention.enable",
}

// protections lists the prefixes of protective settings that this registry does not have.
var protections = []string{
	"authentication.", "schema.registry.authentication", "confluent.schema.registry.auth", "confluent.schema.registry.acl",
	"rest.servlet.initializor.classes", "websocket.servlet.initializor.classes", "kafkastore.interceptor.classes",
	"csrf.prevention.enable", "hsts.header.enable", "response.http.headers.config", "reject.", "enable.fips", "ssl.spire.",
	"dos.filter.enabled", "dos.filter.tenant.enabled", "network.traffic.rate.limit.enable", "server.connection.limit",
	"connector.connection.limit", "sni.check.enabled", "sni.host.check.enabled", "prefix.sni.check.enabled",
	"proxy.protocol.enabled", "security.providers",
}

// featureExtensions lists Confluent's extensions that only add features. Any other extension may
// check requests.
var featureExtensions = []string{
	"io.confluent.kafka.schemaregistry.rulehandler.", "io.confluent.dekregistry.", "io.confluent.schema.exporter.", "io.confluent.catalog.",
}

// checkUnused refuses each setting that nothing has read if the setting asks for protection, and
// otherwise warns.
func checkUnused(p *reader) {
	for _, key := range slices.Sorted(maps.Keys(p.values)) {
		name, value := withoutListener(key), p.values[key]
		switch {
		case p.used[key], value == "", hasAnyPrefix(name, needless...):
		case asksForProtection(name, value):
			p.fail(&config.Error{Key: key, Value: new("[hidden]"), Reason: "this registry does not have that protection, and cannot " +
				"load Java classes; remove the setting to serve without it, or use authentication.method=BASIC or ssl.client.authentication"})
		case strings.HasPrefix(name, "ssl."):
			p.addWarning(key, "no https listener uses these settings, so they protect nothing")
		default:
			p.addWarning(key, "these settings have no effect on the schema registry")
		}
	}
}

func asksForProtection(name, value string) bool {
	if hasAnyPrefix(name, "resource.extension.class", "schema.registry.resource.extension.class") {
		return slices.ContainsFunc(properties.List(value), func(class string) bool { return !hasAnyPrefix(class, featureExtensions...) })
	}
	if name == "access.control.skip.options" {
		return !config.IsTrue(value)
	}
	return hasAnyPrefix(name, protections...) && !slices.Contains([]string{"false", "none", "0"}, strings.ToLower(value))
}

// withoutListener removes listener.name.NAME. from the front of a key.
func withoutListener(key string) string {
	rest, ok := strings.CutPrefix(key, "listener.name.")
	if ok {
		_, rest, _ = strings.Cut(rest, ".")
	}
	return rest
}
