package audit

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	"gregor/internal/config"
)

// Settings say where a node writes its audit log.
type Settings struct {
	File         string // empty if no file is written
	MaxFileBytes int64  // 0: the file is not rotated
	OldFiles     int
	Topic        string // empty if no topic is written
}

// ReadSettings reads and validates the audit.log.* settings. It creates no file.
func ReadSettings(v *config.Values, log *slog.Logger) (Settings, error) {
	s := Settings{
		File: v.String("audit.log.file"), MaxFileBytes: v.Int64("audit.log.file.max.bytes"), OldFiles: v.Int("audit.log.file.old.files"),
		Topic: v.String("audit.log.topic"),
	}
	if s.Topic != "" && !v.Roles().Broker {
		if s.File == "" {
			return s, errors.New("a node that is only a controller cannot write to audit.log.topic; set audit.log.file on it")
		}
		log.Info("this node is only a controller, so it writes its audit log to audit.log.file and not to audit.log.topic")
		s.Topic = ""
	}
	if s.File != "" && standardStream(s.File) == nil {
		if _, err := os.Stat(filepath.Dir(s.File)); err != nil {
			return s, fmt.Errorf("audit.log.file needs a directory that exists: %w", err)
		}
	}
	return s, nil
}
