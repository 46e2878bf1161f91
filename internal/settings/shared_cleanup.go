package settings

import (
	"strconv"

	"gregor/internal/config"
	"gregor/internal/metadata"
)

// SharedCleanup returns the retention and the cleanup policy that a topic has on each of some brokers, as settings of the topic. It
// returns nil if the brokers differ, or if the file of one is unknown.
func SharedCleanup(image *metadata.Image, topic string, brokers []int32) map[string]string {
	var shared config.Cleanup
	for i, id := range brokers {
		b := image.Broker(id)
		if b == nil || !b.HonoursProtection() {
			return nil
		}
		own := image.Config(metadata.BrokerConfig, strconv.Itoa(int(id)))
		inherited := config.InheritedCleanup(own, image.Config(metadata.BrokerConfig, ""), metadata.AnnouncedSettings(b.Features))
		cleanup := inherited.With(image.Config(metadata.TopicConfig, topic))
		if i > 0 && cleanup != shared {
			return nil
		}
		shared = cleanup
	}
	return shared.Settings()
}
