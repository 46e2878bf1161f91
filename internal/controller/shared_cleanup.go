package controller

import (
	"slices"

	"gregor/internal/metadata"
)

// SharedCleanup returns the retention and the cleanup policy that a topic has on all the given
// brokers, as topic settings. It returns nil if the brokers differ, or if the defaults of a broker
// are unknown.
func SharedCleanup(image *metadata.Image, topic string, brokers []int32) map[string]string {
	s := pendingSettings{image: image}
	cleanups := s.cleanupsOn(brokers, image.Config(metadata.TopicConfig, topic))
	if len(cleanups) != 1 || slices.ContainsFunc(brokers, s.lacksDefaultsOf) {
		return nil
	}
	return cleanups[0].Settings()
}
