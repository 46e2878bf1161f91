package znodes

import (
	"strings"
	"testing"

	"gregor/internal/config"
	"gregor/internal/controller/journal/zk"
	"gregor/internal/metadata"
	"gregor/test/kit"
)

func TestTieredTopicIsCarriedOver(t *testing.T) {
	v, _, err := config.ParseBroker(map[string]string{
		"zookeeper.connect":                     "localhost:2181",
		"delegation.token.secret.key":           "tokens",
		config.TieringKey:                       "true",
		"remote.log.storage.manager.class.name": config.AivenPlugin,
	})
	kit.Must(t, err)
	znodes := recorded(t)
	znodes["/config/topics/orders"] = zk.Znode{Data: []byte(`{"config":{"remote.storage.enable":"true","local.retention.ms":"1000"}}`)}
	c := convert(znodes, v, nil)
	got := c.image.Config(metadata.TopicConfig, "orders")
	if len(c.problems) > 0 || !config.IsTiered(got) || got["local.retention.ms"] != "1000" {
		t.Fatalf("got the settings %v and the problems %q", got, c.problems)
	}
}

func TestOnlyStoresThatCanBeReadPassTheCheck(t *testing.T) {
	s := newSite(t)
	const backends = "io.aiven.kafka.tieredstorage.storage."
	for want, settings := range map[string]string{
		"exit 0":                      config.AivenPlugin + " " + backends + "filesystem.FileSystemStorage",
		"GcsStorage is not supported": config.AivenPlugin + " " + backends + "gcs.GcsStorage",
		"=a.B is not supported":       "a.B " + backends + "filesystem.FileSystemStorage",
	} {
		plugin, backend, _ := strings.Cut(settings, " ")
		s.migrate(t.Context(), "--override", config.TieringKey+"=true", "--override", "remote.log.storage.manager.class.name="+plugin,
			"--override", "rsm.config.storage.backend.class="+backend, "--override", "rsm.config.storage.root="+t.TempDir())(want)
	}
}
