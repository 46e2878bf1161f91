package broker

import (
	"slices"
	"testing"

	"gregor/internal/config"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestOnlyTheCordonOfADecommissionIsDeletedForAnotherBroker(t *testing.T) {
	const (
		mark       = config.CordonMarkPrefix + "0badf00d"
		protection = "listener.name.ssl.ssl.client.auth"
	)
	ours := map[string]string{config.CordonKey: "*", mark: "true", protection: "required"}
	for name, c := range map[string]struct {
		broker  string // a broker id: 3 is fenced, 9 is not registered
		stored  map[string]string
		deleted []string
		want    []string // the keys that are deleted; nil if the request gets no special handling
	}{
		"fenced":                {"3", ours, []string{config.CordonKey}, []string{config.CordonKey, mark}},
		"unregistered":          {"9", ours, []string{config.CordonKey}, []string{config.CordonKey, mark}},
		"without a cordon":      {"3", nil, []string{config.CordonKey}, []string{config.CordonKey}},
		"running":               {"2", ours, []string{config.CordonKey}, nil},
		"all brokers":           {"", nil, []string{config.CordonKey}, nil},
		"another setting":       {"3", ours, []string{protection}, nil},
		"also another setting":  {"3", ours, []string{config.CordonKey, protection}, nil},
		"the operator's cordon": {"3", map[string]string{config.CordonKey: "*"}, []string{config.CordonKey}, nil},
		"partly the operator's": {"3", map[string]string{config.CordonKey: "/a,/b", mark: "true"}, []string{config.CordonKey}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			tb := worldOf(t)
			for key, value := range c.stored {
				tb.publish(&metadata.ConfigRecord{
					ResourceType: int8(kmsg.ConfigResourceTypeBroker), ResourceName: c.broker, Name: key, Value: &value,
				})
			}
			res := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: c.broker}
			for _, key := range c.deleted {
				res.Configs = append(res.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{
					Name: key, Op: kmsg.IncrementalAlterConfigOpDelete,
				})
			}
			var got []string
			if removal, ok := asCordonRemoval(tb.image, res); ok {
				for _, change := range removal.Configs {
					got = append(got, change.Name)
				}
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("it deletes %q, want %q", got, c.want)
			}
		})
	}
}
