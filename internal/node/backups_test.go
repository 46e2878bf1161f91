package node

import (
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/config"
)

func TestBadSettingsOfTheBackupStopTheStart(t *testing.T) {
	logs := t.TempDir()
	for _, c := range []struct{ key, value, want string }{
		{"backup.url", "ftp://host/backup", "backup.url: the URL of the store is not valid"},
		{"backup.url", filepath.Join(logs, "backup"), "is inside the log directory"},
		{"backup.interval.ms", "999", "backup.interval.ms"},
		{"rsm.config.encryption.enabled", "true", "needs rsm.config.encryption.key.pair.id"},
		{"rsm.config.encryption.enabled", "yes", "rsm.config.encryption.enabled"},
		{"rsm.config.encryption.enable", "true", "without the encryption that it asks for"},
	} {
		props := map[string]string{"log.dirs": logs, "backup.url": t.TempDir()}
		props[c.key] = c.value
		v, _, err := config.ParseBroker(props)
		if err == nil {
			err = Check(v)
		}
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s=%s: got the error %v, want one with %q", c.key, c.value, err, c.want)
		}
	}
}
