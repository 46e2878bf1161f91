package tls

import (
	"fmt"
	"log/slog"
	"slices"
)

// warnings collects messages about TLS settings, key stores and trust stores that are usable but
// questionable.
type warnings struct{ texts []string }

// add records a warning, unless it is a duplicate. The text should name the setting, the
// consequence and the remedy.
func (w *warnings) add(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if !slices.Contains(w.texts, text) {
		w.texts = append(w.texts, text)
	}
}

func (w *warnings) addAll(texts []string) {
	for _, text := range texts {
		w.add("%s", text)
	}
}

// log logs each warning in w that the earlier set did not contain.
func (w *warnings) log(log *slog.Logger, before warnings) {
	for _, text := range w.texts {
		if !slices.Contains(before.texts, text) {
			log.Warn(text)
		}
	}
}
