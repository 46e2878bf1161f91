package pages

import (
	"testing"

	"gregor/internal/config"
)

func TestEveryTopicSettingHasAMeaning(t *testing.T) {
	broker, _, err := config.ParseBroker(map[string]string{})
	if err != nil {
		t.Fatal(err)
	}
	topic, err := config.Topic(broker, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range topic.Describe() {
		if meaning(e.Name) == "" {
			t.Errorf("meanings.txt lacks %s", e.Name)
		}
	}
}
