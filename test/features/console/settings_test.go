package console

import (
	"testing"

	"gregor/internal/config"
	"gregor/test/kit"
)

func TestSettingsPagesShowTheWholeMeaning(t *testing.T) {
	b, _ := start(t)
	// This text is longer than other cells of a table may be.
	b.open("/broker/settings?name=1&filter=log.remote.copy.lag")
	b.see("table", config.Lookup(config.ScopeBroker, "log.remote.copy.lag.bytes").Meaning())
	b.open("/broker/settings?name=1&filter=num.io.threads")
	b.see("table", "how many threads work on requests. gregor ignores it")
	b.open("/broker/settings?name=1&key=web.console")
	b.see("main", config.Lookup(config.ScopeBroker, "web.console").Meaning()+" Type: string, one of: off, login, open, insecure.")
}

func TestSettingsThatAreNotSetCanBeSet(t *testing.T) {
	b, s := start(t)
	kit.CreateTopic(t, s.Addr, "log", 1)
	b.open("/topic/settings?name=log&filter=protection")
	b.follow("deletion.protection")
	b.act("set", "value=true", "confirm=log")
	b.open("/topic/settings?name=log&key=retention.ms")
	b.refused("To lift the protection", "set", "value=1h") // The refusal comes before the confirmation.
	b.open("/topic/settings?name=log&key=deletion.protection")
	b.act("unset", "confirm=log")
	b.see("table", "default deletion.protection false")

	b.open("/topic?name=log")
	b.see("main", "The deletion is final")
	b.open("/broker/settings?name=1&filter=deleted.topic")
	b.follow("deleted.topic.retention.ms")
	b.follow("Set it for all brokers")
	b.destroy("set", "all brokers", "value=2d")
	b.see("table", "Broker 1 172800000 (2 days) all brokers")
	b.review("all-brokers-one")
	b.open("/topic?name=log")
	b.see("main", "restore it from the trash for 2 days")
	b.open("/brokers")
	b.follow("Settings")
	b.review("all-brokers")
	b.follow("deleted.topic.retention.ms")
	b.act("unset", "confirm=all brokers")
	b.see("table", "Broker 1 0 default")
}

func TestARetentionIsADuration(t *testing.T) {
	b, _ := start(t)
	b.open("/topics")
	b.act("create-topic", "name=log", "settings=retention.ms=2 weeks")
	b.open("/topic/settings?name=log&key=retention.ms")
	b.see("table", "this topic retention.ms 1209600000")
	b.act("set", "value=30d")
	b.see("table", "this topic retention.ms 2592000000 (30 days)")
	b.refused(`retention.ms cannot be "abc". Type: long, at least -1. You can also write a duration`, "set", "value=abc")
	b.review("setting")
	b.refused("retention.ms=3600000 instead of 2592000000 can remove records", "set", "value=1h")
}
