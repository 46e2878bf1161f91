package config

import (
	"maps"
	"strings"
	"testing"
)

// withStore returns broker properties that configure a remote store, plus the given properties.
func withStore(more map[string]string) map[string]string {
	props := map[string]string{StoreURLKey: "s3://bucket/prefix"}
	maps.Copy(props, more)
	return props
}

func TestAStoreTurnsTieringOn(t *testing.T) {
	if !parse(t, withStore(nil)).HasTiering() {
		t.Error("tiered storage is off")
	}
	v, warnings, err := ParseBroker(withStore(map[string]string{TieringKey: "false"}))
	if err != nil {
		t.Fatal(err)
	}
	if v.HasTiering() || len(warnings) != 1 || warnings[0].Key != StoreURLKey {
		t.Errorf("with %s=false: on is %v, warnings are %v", TieringKey, v.HasTiering(), warnings)
	}
}

func TestTieringThatCannotBeHonouredIsRefused(t *testing.T) {
	for want, props := range map[string]map[string]string{
		"needs a store":           {TieringKey: "true"},
		"com.example.Manager":     {TieringKey: "true", "remote.log.storage.manager.class.name": "com.example.Manager"},
		"com.example.Metadata":    withStore(map[string]string{"remote.log.metadata.manager.class.name": "com.example.Metadata"}),
		"encryption.enabld is un": withStore(map[string]string{"rsm.config.encryption.enabld": "true"}),
		"s3.sse.type is unknown":  withStore(map[string]string{"rsm.config.storage.s3.sse.type": "kms"}),
		"not Iceberg": withStore(map[string]string{
			"remote.log.storage.manager.impl.prefix": "x.", "x.segment.format": "iceberg",
		}),
		"at least 1":             withStore(map[string]string{"remote.log.storage.manager.impl.prefix": "x.", "x.chunk.size": "0"}),
		"more than retention.ms": withStore(map[string]string{"log.retention.ms": "5", "log.local.retention.ms": "6"}),
	} {
		_, _, err := ParseBroker(props)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: got %v, want an error with %q", props, err, want)
		}
	}
}

func TestPluginsHaveTheirUsualPrefixes(t *testing.T) {
	v, warnings, err := ParseBroker(withStore(map[string]string{
		"remote.log.storage.manager.impl.prefix":                          "x.",
		"x.chunk.size":                                                    "77",
		"x.encryption.key.pairs.a.b.public.key.file":                      "/key",
		"rlmm.config.remote.log.metadata.common.client.security.protocol": "SSL",
	}))
	if err != nil || len(warnings) > 0 {
		t.Fatal(err, warnings)
	}
	live := NewLive(v)
	if err := live.Update(map[string]string{"x.chunk.size": "88"}, nil); err != nil {
		t.Fatal(err)
	}
	plugins, err := live.Load().Plugins()
	if err != nil {
		t.Fatal(err)
	}
	file, _ := plugins.Text("rsm.config.encryption.key.pairs.a.b.public.key.file")
	if size := plugins.Int("rsm.config.chunk.size"); size != 77 || file != "/key" {
		t.Errorf("the chunk size is %d, the key file %q", size, file)
	}
}

func TestLocalRetentionIsNeverLongerThanTheTotalOne(t *testing.T) {
	broker := parse(t, withStore(map[string]string{"log.retention.ms": "100"}))
	for local, want := range map[string]int64{"-2": 100, "-1": 100, "7": 7, "101": 100} {
		v, err := Topic(broker, map[string]string{TieredKey: "true", "local.retention.ms": local})
		if err != nil {
			t.Fatal(err)
		}
		if got := v.LocalRetention("ms"); got != want {
			t.Errorf("local.retention.ms=%s: got %d, want %d", local, got, want)
		}
	}
}
