package tls

import (
	"fmt"
	"log/slog"
	"slices"
)

// warnings collects what is wrong with settings and stores that can be used all the same.
type warnings struct{ texts []string }

// add notes a warning: a sentence that names the setting, what it costs and what to do.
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

// log writes the warnings that the settings before did not have.
func (w *warnings) log(log *slog.Logger, before warnings) {
	for _, text := range w.texts {
		if !slices.Contains(before.texts, text) {
			log.Warn(text)
		}
	}
}
