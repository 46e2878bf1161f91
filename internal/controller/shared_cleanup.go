package controller

import (
	"slices"

	"gregor/internal/metadata"
)

// SharedCleanup returns the retention and the cleanup policy that a topic has on each of some brokers, as settings of the topic. It
// returns nil if the brokers differ, or if the file of one is unknown.
func SharedCleanup(image *metadata.Image, topic string, brokers []int32) map[string]string {
	s := pendingSettings{image: image}
	cleanups := s.cleanupsOn(brokers, image.Config(metadata.TopicConfig, topic))
	if len(cleanups) != 1 || slices.ContainsFunc(brokers, s.lacksFileOf) {
		return nil
	}
	return cleanups[0].Settings()
}
