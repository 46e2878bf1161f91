package settings

import (
	"log/slog"
	"strings"
	"testing"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/test/kit"
)

func TestNodeWarnsOnceOfEachHiddenSettingWithoutSecrets(t *testing.T) {
	const password = "listener.name.other.ssl.key.password"
	static, _, err := config.ParseBroker(map[string]string{
		"log.dirs": t.TempDir(), config.MinISRKey: "2", "log.retention.hours": "1", "unclean.leader.election.enable": "TRUE",
		password: "secret-1", "plugin.pin": "1234",
	})
	kit.Must(t, err)
	var log strings.Builder
	p := NewDynamic(1, config.NewLive(static), slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn})))
	image := metadata.NewImage("c")
	for _, step := range []struct{ broker, name, value, want string }{
		{"", config.MinISRKey, "2", ""},
		{"", config.MinISRKey, "3", "--entity-default --add-config min.insync.replicas=2"},
		{"", config.MinISRKey, "1", "key=min.insync.replicas file=2 stored=1"},
		{"", "num.io.threads", "9", ""},
		{"", "unclean.leader.election.enable", "true", ""},
		{"", "log.retention.ms", "3600000", ""},
		{"", "log.retention.ms", "1", "key=log.retention.hours stored_key=log.retention.ms file=1 stored=1"},
		{"", "plugin.pin", "4321", "key=plugin.pin advice="},
		{"2", password, "secret-2", ""},
		{"1", password, "secret-2", "--entity-name 1 --delete-config " + password},
	} {
		log.Reset()
		delta := metadata.NewDelta(image)
		kit.Must(t, delta.Apply(&metadata.ConfigRecord{
			ResourceType: int8(metadata.BrokerConfig), ResourceName: step.broker, Name: step.name, Value: &step.value,
		}))
		image = delta.Image(image.Offset()+1, 1)
		p.Publish(delta, image)
		got := log.String()
		if strings.Count(got, "\n") != min(len(step.want), 1) || !strings.Contains(got, step.want) || strings.Contains(got, "secret-") {
			t.Errorf("after %s=%s the log has %q, want only %q", step.name, step.value, got, step.want)
		}
	}
	kit.ExpectProblems(t, p.ReportProblems, "doubtful_setting "+config.MinISRKey)
}
